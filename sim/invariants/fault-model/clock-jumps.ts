/** A node counts a forward jump of its wall clock as elapsed time, so the jump brings its timers forward. */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';

/** Returns the true time plus the node's jumps. Two readings from one boot differ by the time that its timers counted. */
export function timerUs({ nowUs }: World, machine: Machine): number {
  return nowUs + machine.jumpedUs;
}

/** Returns the total of the forward jumps at or after `sinceUs`, on the selected nodes. */
export function jumpsSinceUs(
  { faults }: World,
  isSelected: (machine: Machine) => boolean,
  sinceUs: number,
): number {
  let totalUs = 0;
  for (const { machine, atUs, byUs } of faults.clockJumps)
    if (atUs >= sinceUs && isSelected(machine)) totalUs += byUs;
  return totalUs;
}

/** Returns the most that a node's timers have counted since the true time `sinceUs`, apart from drift. */
export function countedSinceUs(world: World, machine: Machine, sinceUs: number): number {
  return world.nowUs - sinceUs + jumpsSinceUs(world, (one) => one === machine, sinceUs);
}

/**
 * Returns how much too early a cluster may confirm a policy or a withdrawal now. A pod host first waits until the
 * other nodes' leases have ended, and a jump of its clock shortens that wait.
 */
export function earlyConfirmationUs(world: World, cluster: number): number {
  if (world.faults.clockJumps.length === 0) return 0;
  const [, { podLeaseUs }] = parameterRangesOf(world);
  const isHost = (one: Machine): boolean => one.cluster === cluster && one.spec.podStorage !== null;
  return Math.min(podLeaseUs, jumpsSinceUs(world, isHost, world.nowUs - podLeaseUs));
}
