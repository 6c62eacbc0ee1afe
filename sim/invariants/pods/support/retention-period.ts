/** Retention periods of pods (R6.1-5), computed independently of the core. */
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadWrongClock } from '../../fault-model/history.ts';
import { CLOCKS_APART_US, parameterRangesOf } from '../../support/node-conditions.ts';
import { DAY_US } from '../../support/constants.ts';

/** Maximum difference between wall clocks before any clock fault. */
const SLACK_US = 1_000_000;

/** Returns the wall time at which a policy's retention ends, or Infinity. */
export function endOf({ terms: { policy, sinceWallUs } }: PodPolicy): number {
  const { maxDays, legalHold } = policy.retention;
  return maxDays === null || legalHold ? Infinity : sinceWallUs + maxDays * DAY_US;
}

/** Returns true if some host may consider the pod expired under any of its policies. */
export function mayBeExpired(world: World, { policies }: Pick<OwnedPod, 'policies'>): boolean {
  const apartUs = hadWrongClock(world) ? CLOCKS_APART_US : SLACK_US;
  return policies.some(({ document }) => WALL_EPOCH_US + world.nowUs + apartUs >= endOf(document));
}

/** Returns true if a newer policy extends the retention that the host knows, and the host has not waited `podMoveUs`. */
export function isErasedEarly(world: World, machine: Machine, pod: OwnedPod, known: PodPolicy): boolean {
  const { monoUs, wallUs } = world.stepper.clockOf(machine);
  const { document } = pod.policies.findLast(({ inForceUs }) => inForceUs <= world.nowUs)!;
  const isProlonged = document.terms.version > known.terms.version && wallUs < endOf(document);
  return isProlonged && Math.min(wallUs - endOf(known), monoUs) < parameterRangesOf(world)[0].podMoveUs;
}
