import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { RESTRICTION_US } from '../../people/economy/closures.ts';
import { countMembers } from '../../scenario/orders/member-count.ts';
import { ACCOUNT_ACTIONS, type AccountOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedFault, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawOne, type Sampler } from '../base/sampling.ts';

/** The first members of a cluster have the most roles. Up to this many of them get an API key. */
const KEY_OWNERS = 4;
const MAX_CHANGES = 4;
/** The time by which a cluster accepts ledger entries, and the time that a new key gets before anything happens to it. */
const READY_US = 4 * SECOND_US;

/**
 * Gives some members of one cluster an API key, and then lets operators do anything to any account. Two thirds of the
 * seeds do this if the cluster bills or stores pods, and a sixth otherwise. One gateway may miss the first change or its end.
 */
export function drawAccountChanges(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): { orders: AccountOrder[]; faults: ResolvedFault[] } {
  const { clusters, pods = [] } = scenario;
  const createdUs = Math.max(fromUs, READY_US);
  const chance = { fromUs: createdUs + READY_US, untilUs, draw: randomStream(seed, 'accountChanges') };
  const { draw } = chance;
  const peopled = clusters.filter(({ name }) => countMembers(scenario, name) > 0);
  const rich = peopled.filter(
    ({ name, economy }) => economy !== undefined || pods.some((one) => one.cluster === name),
  );
  if (peopled.length === 0 || chance.fromUs >= untilUs || draw(5) >= (rich.length > 0 ? 4 : 1))
    return { orders: [], faults: [] };

  const { name: cluster } = drawOne(chance, rich.length > 0 ? rich : peopled);
  const members = countMembers(scenario, cluster);
  const keyOwners = Math.min(members, 1 + draw(KEY_OWNERS - 1));
  const order = { kind: 'changeAccount', cluster } as const;
  const keys = Array.from({ length: keyOwners }, (_, i): AccountOrder => ({
    ...order,
    atUs: createdUs + i * 100 * MS_US,
    member: i + 1,
    action: 'createKey',
  }));
  const actions = ACCOUNT_ACTIONS.filter(
    (one) => one !== 'refundTwice' && (members > 1 || (one !== 'transfer' && one !== 'replace')),
  );
  const changes = Array.from({ length: 1 + draw(MAX_CHANGES - 1) }, (): AccountOrder => ({
    ...order,
    atUs: chance.fromUs + draw(Math.floor((untilUs - chance.fromUs) / MS_US)) * MS_US,
    member: 1 + draw((draw(3) === 0 ? members : keyOwners) - 1),
    // A lock concerns every role, so it is the most frequent change.
    action: draw(4) === 0 ? 'lock' : drawOne(chance, actions),
  }));
  return {
    orders: [...keys, ...changes.map(doubleSomeRefunds)],
    faults: drawMissedChange(scenario, changes[0], chance),
  };
}

/** Lets operators draft half of the refunds twice. The order's time is random already, so this needs no sample. */
function doubleSomeRefunds(order: AccountOrder): AccountOrder {
  const isDoubled = order.action === 'refund' && Math.floor(order.atUs / MS_US) % 2 === 0;
  return isDoubled ? { ...order, action: 'refundTwice' } : order;
}

function drawMissedChange(
  { nodes }: ResolvedScenario,
  { cluster, atUs }: AccountOrder,
  chance: Sampler,
): ResolvedFault[] {
  const gateways = nodes.filter((one) => one.cluster === cluster && one.types.includes('gateway'));
  const fromUs = atUs + drawOne(chance, [0, RESTRICTION_US]) - SECOND_US;
  const untilUs = Math.min(chance.untilUs, fromUs + 4 * SECOND_US);
  if (fromUs >= untilUs || chance.draw(2) > 0) return [];
  const kind = drawOne(chance, ['crash', 'fullDisk', 'restore'] as const);
  return [{ kind, atUs: fromUs, untilUs, nodes: [drawOne(chance, gateways).name] }];
}
