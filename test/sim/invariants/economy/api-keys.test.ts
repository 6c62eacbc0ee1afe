import { expect } from 'chai';
import { apiKeysIn } from '../../../../core/economy/api-keys/key-status.ts';
import type { ApiKeys } from '../../../../core/economy/api-keys/state.ts';
import { ALIVE, SUSPECT } from '../../../../core/membership/member.ts';
import { unconvergedKeys } from '../../../../sim/checks/unmet-keys.ts';
import { KeyLimitsCheck } from '../../../../sim/invariants/economy/api-keys/limits.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';

const gateways = ['a', 'b', 'c'].map((name) =>
  tinyNode(`france/${name}`, 'france', 'eu/fr', ['gateway', 'index']),
);

/** Revokes a key while gateway `a` is partitioned. `tamper` corrupts that gateway's state every second. */
function run(tamper: (keys: ApiKeys, nowUs: number) => void) {
  const base = tinyScenario();
  const simulation = new Simulation({
    ...base,
    clusters: base.clusters.slice(0, 1),
    nodes: gateways,
    peerings: [],
    workloads: [],
    faults: [{ kind: 'cut', atUs: 18e6, untilUs: 58e6, from: ['france/a'], to: ['france'], bothWays: true }],
    orders: [
      { kind: 'createApiKey', atUs: 8e6, clusters: ['france'] },
      { kind: 'revokeApiKeys', atUs: 19e6, clusters: ['france'] },
    ],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  });
  const { world } = simulation;
  while (!simulation.isDone) {
    const keys = apiKeysIn(world.machines[0]!.node);
    if (keys !== null) tamper(keys, world.nowUs);
    simulation.advance();
  }
  return {
    world,
    revokedUs: world.orders.keyOwners.keys[0]!.revokedUs,
    reasons: simulation.verdict().reasons.join('\n'),
  };
}

describe('api-key-revocation', () => {
  it('detects a partitioned gateway that keeps accepting a revoked key', () => {
    const { revokedUs, reasons } = run(() => {});
    expect(revokedUs).to.be.within(19e6, 27e6);
    expect(reasons).to.equal('');
    const endless = run(({ links }, nowUs) => {
      for (const { synced } of links.values()) if (synced !== null) synced.askedUs = nowUs;
    });
    expect(endless.reasons).to.match(/france\/a still accepts the revoked API key/);
  });
});

describe('api-key-quota', () => {
  /** The owner's second key has a quota of 600 tokens. `tamper` corrupts each gateway's state every second. */
  function runBursts(tamper: (keys: ApiKeys) => void) {
    const base = tinyScenario();
    const simulation = new Simulation({
      ...base,
      clusters: base.clusters.slice(0, 1),
      nodes: gateways,
      peerings: [],
      workloads: [],
      faults: [],
      orders: [8e6, 9e6].map((atUs) => ({ kind: 'createApiKey', atUs, clusters: ['france'] })),
      expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
    });
    while (!simulation.isDone) {
      for (const keys of simulation.world.machines.map(({ node }) => apiKeysIn(node))) if (keys) tamper(keys);
      simulation.advance();
    }
    const { servedTokens } = simulation.world.orders.keyOwners.keys[1]!;
    return { servedTokens, reasons: simulation.verdict().reasons.join('\n') };
  }

  it('detects gateways that ignore running requests', () => {
    expect(runBursts(() => {})).to.deep.equal({ servedTokens: 600, reasons: '' });
    const blind = runBursts(({ reservations }) => (reservations.values = () => new Map().values()));
    expect(blind.reasons).to.match(/api-key-quota: .* was served \d+ tokens with a quota of 600/);
  });
});

describe('api-key-limits', () => {
  it('counts the copy on a host that the gateway suspects', () => {
    const { world } = run(() => {});
    const { keyOwners } = world.orders;
    const [gateway, holder] = world.machines;
    const confirm = (holders: typeof world.machines) => {
      keyOwners.isRevokedOnDisk = (one) => holders.includes(one);
      const violations: string[] = [];
      const check = Object.assign(new KeyLimitsCheck(new Lineage()), {
        revoked: keyOwners.keys[0],
        violateFor: (_promised: unknown, _world: unknown, what: string) => violations.push(what),
      } as object);
      check.onSent(world, { from: gateway.peer, body: { fault: '', stored: 1, needed: 1 } } as never);
      return violations;
    };
    const { table } = gateway.node.membership!;
    table.stateAt = (row) => (row === table.find(holder.peer) ? SUSPECT : ALIVE);
    expect(confirm([gateway, holder])).to.deep.equal([]);
    expect(confirm([gateway])).to.have.length(1);
  });

  it('detects a gateway that forgets used tokens, and its disagreement with the other hosts', () => {
    const { world, reasons } = run(({ entries }, nowUs) => {
      for (const entry of entries.values()) if (nowUs > 15e6) entry.spent = [];
    });
    expect(reasons).to.match(/api-key-limits: france\/a counts \d+ tokens for an API key instead of/);
    expect(unconvergedKeys(world, world.machines).join()).to.match(/hosts disagree on API key 1/);
  });
});
