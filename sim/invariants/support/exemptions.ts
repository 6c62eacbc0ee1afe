/**
 * Queries for the faults and adversaries that can excuse a node. Each covers the period from `sinceUs` until now, so a
 * fault excuses nothing before it begins. Invariants use these instead of the scenario's lists, which cover the whole run.
 */
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { FaultKind } from '../../scenario/faults/resolved-faults.ts';
import type { MaliciousRole, ResolvedMalice } from '../../scenario/adversaries/resolved-adversaries.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { RoutingPure } from '../../../core/requests/router.ts';

function wasActive(
  { kind, fired, isActing, endedUs }: ArmedFault,
  sinceUs: number,
  kinds?: readonly FaultKind[],
): boolean {
  return fired > 0 && (isActing || endedUs >= sinceUs) && (kinds?.includes(kind) ?? true);
}

/** Returns true if a fault was active on the named node. An undefined `name` or `kinds` matches any. */
export function hadNodeFault(
  world: World,
  name: string | undefined,
  kinds?: readonly FaultKind[],
  sinceUs = 0,
): boolean {
  for (const armed of world.faults.disruptions) {
    if (!wasActive(armed, sinceUs, kinds)) continue;
    const { fault } = armed;
    if ('nodes' in fault && (name === undefined || fault.nodes.includes(name))) return true;
  }
  return false;
}

/** Returns true if a fault was active on the link from one node to another. */
export function hadLinkFault(
  world: World,
  from: Machine,
  to: Machine,
  kinds?: readonly FaultKind[],
  sinceUs = 0,
): boolean {
  if (from === to) return false;
  return world.faults.counts.some((armed) => {
    if (!wasActive(armed, sinceUs, kinds)) return false;
    const { fault } = armed;
    if (!('bothWays' in fault)) return fault.kind === 'cutLink' && from.cluster !== to.cluster;
    return [fault, ...(fault.more ?? [])].some(
      (sides) =>
        (isOnSide(from, sides.from) && isOnSide(to, sides.to)) ||
        (fault.bothWays && isOnSide(to, sides.from) && isOnSide(from, sides.to)),
    );
  });
}

function isOnSide({ spec }: Machine, side: readonly string[]): boolean {
  return side.includes(spec.name) || side.includes(spec.cluster);
}

/**
 * Returns the node's role if it is an exempt adversary of this kind and its attack has begun. The exemption outlasts the
 * attack, because a false manifest or a kept replica does too.
 */
export function findExemptRole(
  { adversaries, nowUs }: World,
  peer: number,
  as: MaliciousRole,
): ResolvedMalice | undefined {
  for (const { role, self } of adversaries)
    if (self === peer && role.as === as && role.isExempt === true && role.fromUs <= nowUs) return role;
  return undefined;
}

/** Returns true if an adversary was active on a node that `isRelevant` accepts. An undefined `roles` matches any. */
export function hadAdversary(
  { adversaries, machines, nowUs }: World,
  isRelevant: (machine: Machine) => boolean,
  roles?: readonly MaliciousRole[],
  sinceUs = 0,
): boolean {
  return adversaries.some(
    ({ role, self }) =>
      (roles?.includes(role.as) ?? true) &&
      // A pod host's false region is in its manifest from the start.
      (role.as === 'region-lying-host' || (role.fromUs <= nowUs && (role.untilUs ?? nowUs) >= sinceUs)) &&
      isRelevant(machines[self]),
  );
}

/** Returns true if an extension chooses the cluster for this node's requests. It may prefer a slower one. */
export function hasClusterPolicy(machine: Machine): boolean {
  return (machine.node.pure as RoutingPure).clusterRouter !== undefined;
}
