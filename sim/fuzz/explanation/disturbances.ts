import type { ResolvedFault } from '../../scenario/resolved.ts';
import type { World } from '../../world/world.ts';

/** A fault, an adversary or an operator's order that began before a failure. */
export interface Disturbance {
  readonly atUs: number;
  /** Null if it was still active at the failure, and equal to `atUs` if it was instantaneous. */
  readonly untilUs: number | null;
  readonly text: string;
}

/** Lists the disturbances up to `failedUs`. Those of the given nodes come first, and then the most recently active. */
export function rankDisturbances(world: World, nodes: readonly string[], failedUs: number): Disturbance[] {
  const { malice: adversaries = [], orders = [] } = world.scenario;
  const names = new Set(nodes.flatMap((node) => [node, node.split('/')[0]]));
  const own: Disturbance[] = [];
  const others: Disturbance[] = [];
  const add = (text: string, targets: readonly string[], atUs: number, endUs: number | null): void => {
    if (atUs > failedUs) return;
    const untilUs = endUs === null || endUs > failedUs ? null : endUs;
    (targets.some((name) => names.has(name)) ? own : others).push({ atUs, untilUs, text });
  };
  for (const { fault, label, fired, beganUs, endedUs, isActing } of world.faults.disruptions)
    if (fired > 0)
      add(
        'flap' in fault ? `${label}, flapping` : label,
        targetsOf(fault),
        beganUs,
        isActing ? null : endedUs,
      );
  for (const { node, as, fromUs, untilUs } of adversaries)
    add(`adversary ${as} at ${node}`, [node], fromUs, untilUs);
  for (const order of orders) {
    const targets = 'nodes' in order ? order.nodes : [];
    add(`order: ${order.kind} ${targets.join(', ')}`.trimEnd(), targets, order.atUs, order.atUs);
  }
  return [own, others].flatMap((list) =>
    list.sort((left, right) => (right.untilUs ?? failedUs) - (left.untilUs ?? failedUs)),
  );
}

/** Returns the names of the nodes and clusters that a fault applies to. */
function targetsOf(fault: ResolvedFault): readonly string[] {
  if ('nodes' in fault) return fault.nodes;
  return 'bothWays' in fault
    ? [fault, ...(fault.more ?? [])].flatMap(({ from, to }) => [...from, ...to])
    : [];
}
