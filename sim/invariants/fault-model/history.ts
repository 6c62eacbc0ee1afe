/** The fault history of single nodes and links. A fault counts only from the moment at which it had an effect. */
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { FaultKind } from '../../scenario/faults/resolved-faults.ts';
import type { MaliciousRole, ResolvedAdversary } from '../../scenario/adversaries/resolved-adversaries.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { REPAIR_US } from './limits.ts';

/** Returns when one of the faults was last active, or −Infinity. */
export function lastFaultUs({ faults, nowUs }: World, isRelevant?: (armed: ArmedFault) => boolean): number {
  let lastUs = -Infinity;
  for (const armed of faults.disruptions)
    if (armed.fired > 0 && (isRelevant?.(armed) ?? true))
      lastUs = Math.max(lastUs, armed.isActing ? nowUs : armed.endedUs);
  return lastUs;
}

/** Returns a value that changes whenever a fault starts or ends. */
export function faultPhaseOf({ faults }: World): string {
  return faults.disruptions.map(({ fired, isOn }) => `${fired} ${isOn}`).join();
}

/** Returns true if a fault was active on the named node. An undefined `name` or `kinds` matches any. */
export function hadNodeFault(
  world: World,
  name: string | undefined,
  kinds?: readonly FaultKind[],
  sinceUs = 0,
): boolean {
  const isRelevant = ({ fault }: ArmedFault): boolean =>
    (kinds?.includes(fault.kind) ?? true) &&
    'nodes' in fault &&
    (name === undefined || fault.nodes.includes(name));
  return lastFaultUs(world, isRelevant) >= sinceUs;
}

/** Returns true if the node's disk has been full, so writes may be missing after a restart. */
export function hadFullDisk(world: World, { spec }: Machine): boolean {
  return hadNodeFault(world, spec.name, ['fullDisk']);
}

/** Returns true if the node's disk has been full or stalled since `sinceUs`, so that other nodes may have skipped it (R3-9). */
export function hadDiskTrouble(world: World, { spec }: Machine, sinceUs: number): boolean {
  return hadNodeFault(world, spec.name, ['fullDisk', 'stalledDisk'], sinceUs);
}

/** Returns true if the node's disk has lost some or all of its records. */
export function hasLostData({ diskLostUs }: Machine, sinceUs = 0): boolean {
  return diskLostUs >= Math.max(0, sinceUs);
}

/** Returns true if the node's whole disk has been wiped or restored from a backup. */
export function wasDiskReplaced({ diskLosses }: Machine): boolean {
  return diskLosses > 0;
}

export function wasRestored({ lossKinds }: Machine): boolean {
  return lossKinds.includes('restore');
}

/** Returns true if the node has lost data, and only by restores, of which it is told when it starts. */
export function wasOnlyRestored(machine: Machine): boolean {
  return wasRestored(machine) && machine.lossKinds.every((kind) => kind === 'restore');
}

/** Returns true if the scenario restores a node at some time, also a later one. */
export function plansRestore({ scenario }: World): boolean {
  return scenario.faults.some(({ kind }) => kind === 'restore');
}

/** Returns true if the node has lost data, or has restarted without what a full disk refused. */
export function mayHaveForgotten(world: World, machine: Machine): boolean {
  return hasLostData(machine) || (machine.startCount > 1 && hadFullDisk(world, machine));
}

/** Returns true if the disk has lost some records and kept others. After a wipe, a node is merely new. */
export function hasLostPart(machine: Machine): boolean {
  return wasRolledBack(machine) || machine.lossKinds.includes('corruption');
}

/** Returns true if the disk has returned to older contents. */
export function wasRolledBack(machine: Machine): boolean {
  return machine.lossKinds.includes('restore') || hasLostSyncedWrites(machine);
}

export function hasLostSyncedWrites({ lossKinds }: Machine): boolean {
  return lossKinds.includes('lost-writes');
}

/** Returns true if other nodes may still rely on data that one of these nodes has lost. */
export function hasUnnoticedLoss({ nowUs }: World, machines: readonly Machine[]): boolean {
  return machines.some(
    (one) => hasLostData(one, (one.isUp ? nowUs : 0) - REPAIR_US) || hasLostSyncedWrites(one),
  );
}

/** Returns true if a fault has acted on a cluster's nodes or links since `sinceUs`. */
export function hadClusterFault(world: World, cluster: number, sinceUs: number): boolean {
  return lastFaultUs(world, (armed) => isInCluster(world, armed, cluster)) >= sinceUs;
}

export function isInCluster({ scenario }: World, { fault }: ArmedFault, cluster: number): boolean {
  const isOwn = (name: string): boolean => name.split('/')[0] === scenario.clusters[cluster].name;
  // A slow accelerator is merely a smaller one.
  if (fault.kind === 'slowAccelerator') return false;
  if (!('bothWays' in fault)) return !('nodes' in fault) || fault.nodes.some(isOwn);
  return [fault, ...(fault.more ?? [])].some(({ from, to }) => from.some(isOwn) || to.some(isOwn));
}

/** Returns true if a fault has acted on one of a cluster's gateways, or on a link between two of them, since `sinceUs`. */
export function hadGatewayFault(world: World, cluster: number, sinceUs: number): boolean {
  const gateways = world.machines.filter(
    (one) => one.cluster === cluster && one.spec.types.includes('gateway'),
  );
  const isRelevant = (armed: ArmedFault): boolean => {
    const { fault } = armed;
    if ('bothWays' in fault) return gateways.some((from) => gateways.some((to) => isOnLink(fault, from, to)));
    const isElsewhere = 'nodes' in fault && !gateways.some(({ spec }) => fault.nodes.includes(spec.name));
    return !isElsewhere && isInCluster(world, armed, cluster);
  };
  return lastFaultUs(world, isRelevant) >= sinceUs;
}

/** Returns true if a fault was active on a link between two of a cluster's nodes. */
export function hadInnerLinkFault(world: World, cluster: string, sinceUs: number): boolean {
  return lastFaultUs(world, (armed) => isInnerLinkFault(armed, cluster)) >= sinceUs;
}

export function isInnerLinkFault({ fault }: ArmedFault, cluster: string): boolean {
  const isOwn = (name: string): boolean => name.split('/')[0] === cluster;
  return (
    'bothWays' in fault &&
    [fault, ...(fault.more ?? [])].some(({ from, to }) => from.some(isOwn) && to.some(isOwn))
  );
}

/** Returns true if a fault was active on the link from one node to another. */
export function hadLinkFault(world: World, from: Machine, to: Machine, sinceUs: number): boolean {
  return lastFaultUs(world, ({ fault }) => isOnLink(fault, from, to)) >= sinceUs;
}

export function isOnLink(fault: ArmedFault['fault'], from: Machine, to: Machine): boolean {
  if (from === to) return false;
  if (!('bothWays' in fault)) return fault.kind === 'cutLink' && from.cluster !== to.cluster;
  return [fault, ...(fault.more ?? [])].some(
    (sides) =>
      (isOnSide(from, sides.from) && isOnSide(to, sides.to)) ||
      (fault.bothWays && isOnSide(to, sides.from) && isOnSide(from, sides.to)),
  );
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
): ResolvedAdversary | undefined {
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
