/**
 * What the checks must allow for clock faults. A node counts a forward jump of its wall clock as elapsed time, so the
 * jump brings its timers forward. It also needs a grace period after every change of its clock.
 */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf, LATE_US } from '../support/node-conditions.ts';
import { SKEW_US } from '../support/constants.ts';
import type { ArmedFault } from '../../faults/fault-handler.ts';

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

/** Returns Infinity if the node's clock has always been true. */
export function firstClockFaultUs({ faults }: World, { spec }: Machine): number {
  const own = faults.counts.filter(
    ({ fault, fired }) => fired > 0 && fault.kind === 'clock' && fault.nodes.includes(spec.name),
  );
  return Math.min(...own.map(({ beganUs }) => beganUs));
}

/** Returns true if a clock fault of the node, or of any node, matches. The grace period is its second argument. */
function hasClockFault(
  { faults }: World,
  machine: Machine | undefined,
  matches: (armed: ArmedFault, graceUs: number) => boolean,
): boolean {
  return faults.counts.some((armed) => {
    const { fault, fired } = armed;
    if (fault.kind !== 'clock' || fired === 0) return false;
    if (machine !== undefined && !fault.nodes.includes(machine.spec.name)) return false;
    // Dates from the old clock can lie in the future for as long as the clock was off.
    return matches(armed, Math.max(SKEW_US, Math.abs(fault.offsetUs) + Math.abs(fault.stepUs)) + LATE_US);
  });
}

/** For rules that use a node's own clock: returns true if it was set or corrected within the grace period before `sinceUs`, or later. */
export function hadClockChange(world: World, machine: Machine, sinceUs = world.nowUs): boolean {
  return hasClockFault(
    world,
    machine,
    ({ beganUs, endedUs, turnedUs }, graceUs) =>
      Math.max(beganUs, endedUs, turnedUs.at(-1) ?? -1) + graceUs >= sinceUs,
  );
}

/** For rules that use the true time: returns true if a clock has been wrong since `sinceUs`, or within the grace period before. */
export function hadWrongClock(world: World, machine: Machine | undefined, sinceUs: number): boolean {
  return hasClockFault(
    world,
    machine,
    ({ fault, isActing, endedUs }, graceUs) =>
      isActing || (fault.kind === 'clock' && fault.stepUs !== 0) || endedUs + graceUs >= sinceUs,
  );
}

/**
 * Returns true if the node may hold a date from a wrong clock. No grace period ends this, because correcting a clock
 * does not correct what the node has dated by it: a day's counts, the start of a notice, or the time that it last ran.
 */
export function mayHoldWrongDates(world: World, machine: Machine): boolean {
  return hadWrongClock(world, machine, 0);
}

/** Returns how far the time that a node applies may be from its clock, because the clock has just changed. */
export function clockSlackUs(world: World, machine: Machine): number {
  return hadClockChange(world, machine) ? SKEW_US : 0;
}

/** Returns true if a node's clock is off by more than the protocol assumes (R5.3-3). */
export function exceedsSkew({ clock }: Machine): boolean {
  return Math.abs(clock.wallOffsetUs) > SKEW_US;
}
