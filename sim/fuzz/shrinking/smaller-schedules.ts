import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { Storm } from '../../generators/fault-schedule.ts';
import { without } from '../../generators/base/sampling.ts';

const MIN_US = 1_000_000;

/** Yields slightly smaller versions of a fault schedule, the smallest first. The schedule need not come from a seed. */
export function* smallerSchedules(schedule: Storm): Generator<Storm> {
  const { faults, malice: adversaries, orders = [], parameters = {}, durationUs = 0 } = schedule;
  // Try a shorter run first, because that speeds up all later attempts.
  if (durationUs > MIN_US) yield { ...schedule, durationUs: Math.max(MIN_US, Math.floor(durationUs / 2)) };
  for (const field of [
    'start',
    'hasBoards',
    'hasSharedAccounts',
    'startsWithinUs',
    'computers',
    'costs',
    'room',
    'duplicatePpm',
    'askHabits',
    'streaming',
    'chatHabits',
    'floodPpm',
    'podHabits',
    'podTransfers',
    'agentHabits',
    'deciding',
    'trade',
    'economies',
    'variant',
    'morePods',
    'catalogue',
    'gateways',
  ] as const)
    if (schedule[field] !== undefined) yield without(schedule, field);
  for (const fewer of fewerOf(adversaries)) yield { ...schedule, malice: fewer };
  for (const fewer of fewerOf(orders)) yield { ...schedule, orders: fewer };
  for (const fewer of fewerOf(Object.entries(parameters)))
    yield { ...schedule, parameters: Object.fromEntries(fewer) };
  for (const fewer of fewerOf(faults)) yield { ...schedule, faults: fewer };
  for (const [i, order] of orders.entries()) {
    for (const smaller of smallerOrders(order)) yield { ...schedule, orders: orders.with(i, smaller) };
  }
  for (const [i, fault] of faults.entries()) {
    for (const smaller of smallerFaults(fault)) yield { ...schedule, faults: faults.with(i, smaller) };
  }
}

function* smallerOrders(order: ResolvedOrder): Generator<ResolvedOrder> {
  if ('nodes' in order) for (const nodes of fewerOf(order.nodes, 1)) yield { ...order, nodes };
  if ('pods' in order) for (const pods of fewerOf(order.pods, 1)) yield { ...order, pods };
  if ('clusters' in order) for (const clusters of fewerOf(order.clusters, 1)) yield { ...order, clusters };
}

/** Yields the list with a slice removed: first all of it, then each half, each quarter, down to single items. */
export function* fewerOf<T>(items: readonly T[], least = 0): Generator<T[]> {
  for (let size = items.length; size >= 1; size = Math.floor(size / 2)) {
    for (let from = 0; from < items.length; from += size) {
      const fewer = items.toSpliced(from, size);
      if (fewer.length >= least) yield fewer;
    }
  }
}

/** Yields the same fault without flapping, with fewer targets, or with a shorter duration. */
function* smallerFaults(fault: ResolvedFault): Generator<ResolvedFault> {
  if ('flap' in fault) yield without(fault, 'flap');
  if ('more' in fault) yield without(fault, 'more');
  if ('nodes' in fault) {
    for (const nodes of fewerOf(fault.nodes, 1)) yield { ...fault, nodes };
  }
  if ('links' in fault) for (const links of fewerOf(fault.links, 1)) yield { ...fault, links };
  if ('from' in fault) {
    for (const from of fewerOf(fault.from, 1)) yield { ...fault, from };
    for (const to of fewerOf(fault.to, 1)) yield { ...fault, to };
    if (fault.bothWays) yield { ...fault, bothWays: false };
  }
  if ('only' in fault && fault.only !== undefined) {
    for (const only of fewerOf(fault.only, 1)) yield { ...fault, only };
  }
  if (!('untilUs' in fault) || fault.untilUs === null) return;
  const lengthUs = fault.untilUs - fault.atUs;
  if (lengthUs > 1_000) yield { ...fault, untilUs: fault.atUs + Math.floor(lengthUs / 2) };
}
