import { expect } from 'chai';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import { accountStatusOf } from '../../../../core/economy/usage/account-status.ts';
import type { Node } from '../../../../core/node/node-state.ts';
import { NOT_ADMITTED, OK } from '../../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../../../sim/base/clocks.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { World } from '../../../../sim/world/world.ts';
import { load, TOWN } from '../../support/scenario-text.ts';

/**
 * Member 1 creates an API key at 5 s, and its account is changed at 20 s. It then creates a second key, and uses up that
 * key's quota. Nobody chats or starts agents unprompted.
 */
const scenario = (action: string, member = 1): string => `
scenario: accounts
duration: 45s
sharedAccounts: true
${TOWN.replace('compute], count: 3,', 'compute, pod-host], count: 3, podStorage: 1GB, trust: verified,')}
economy: { fixed: 0EUR }
parameters: { billingMonth: 1min, billingDay: 10s }
users: [{ in: france, people: 2, rate: 1/h, from: 1s, until: 2s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
agents: [{ in: france, people: 2, rate: 1/h, from: 1s, until: 2s, steps: [lifeos/a-v1], generatedTokens: 5 }]
pods: [{ in: france, people: 3, rate: 2/s, from: 5s, until: 15s, size: 1kB }]
orders:
  - { at: 5s, changeAccount: { in: france, member: 1, action: createKey } }
  - { at: 20s, changeAccount: { in: france, member: ${member}, action: ${action} } }`;

/** `mutate` changes every node after each step. */
function run(action: string, mutate?: (node: Node) => void) {
  const watchers = mutate ? [{ onStep: (_: World, { node }: { node: Node }) => mutate(node) }] : [];
  const { world, checker } = simulate(load(scenario(action)), { watchers });
  const { keyOwners } = world.orders;
  const [gateway] = world.machines;
  const [member, next] = world.members.in(0);
  const late = (all: readonly { askedUs: number; code: number }[]): number[] =>
    all.filter(({ askedUs }) => askedUs >= 20e6).map(({ code }) => code);
  const balanceOf = (who: number) =>
    accountStatusOf(gateway!.node, who, WALL_EPOCH_US + world.nowUs).balanceMicros;
  return {
    violations: checker.breaches().map(({ what }) => what),
    keys: keyOwners.keysOf(member!).map(({ id }) => keyOwners.statusAt(gateway!, id)),
    chats: late(world.users.requests.filter(({ user }) => user === member)),
    agents: late(world.owners.agentsOf(member!)),
    pods: late(world.podOwners.requests.filter(({ person }) => person === member)),
    balances: [balanceOf(member!), balanceOf(next!)],
  };
}

function forgetMeasures(node: Node): void {
  for (const measures of recordsOf(node).measures?.values() ?? []) (measures as unknown[]).length = 0;
}

describe('a member with a shared account', () => {
  it('chats and owns agents and pods with one key', () => {
    const { members, users, owners, podOwners } = new World(load(scenario('lock')));
    expect(members.in(0)).to.have.length(3);
    expect(podOwners.in(0)).to.deep.equal(members.in(0));
    for (const role of [users, owners]) expect(role.in(0)).to.deep.equal(members.in(0).slice(0, 2));
  });

  it('is refused everything during a lock, and regains all but its old API key', () => {
    const tries = [NOT_ADMITTED, OK, OK];
    expect(run('lock')).to.deep.include({
      violations: [],
      keys: ['revoked', 'used-up'],
      chats: tries,
      agents: tries,
      pods: tries,
    });
  });

  for (const [action, keys, balances] of [
    ['dropKey', ['revoked', 'used-up'], [0, 0]],
    ['revokeKey', ['revoked', 'used-up'], [0, 0]],
    ['close', ['revoked', 'used-up'], [0, 0]],
    ['refund', ['active', 'used-up'], [1e6, 0]],
    ['refundTwice', ['active', 'used-up'], [0, 0]],
    ['reverseRefund', ['active', 'used-up'], [3e6, 0]],
    ['transfer', ['active', 'used-up'], [1e6, 2e6]],
    ['replace', ['no-account', 'unknown'], [1e6, 2e6]],
  ] as const)
    it(`has the right keys and balance after ${action}`, () => {
      expect(run(action)).to.deep.include({ violations: [], keys, balances, pods: [OK, OK, OK] });
    });

  it('makes the guarantees detect a gateway that ignores a lock or a revocation', () => {
    const locked = run('lock', forgetMeasures).violations.join('\n');
    expect(locked).to.match(/serves user 0 .* despite a lock/);
    expect(locked).to.contain('accepts the API key "key 1" after a lock');
    expect(run('revokeKey', forgetMeasures).violations.join()).to.contain('after a revocation');
  });

  it('must exist for an order to name it', () => {
    expect(() => load(scenario('lock', 4))).to.throw('france has 3 members');
  });
});
