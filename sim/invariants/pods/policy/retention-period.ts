import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { CLOCKS_APART_US } from '../../support/node-conditions.ts';

/** For how long pods are entrusted (R6.1-5), written anew: whoever judges does not ask the judged. */

export const DAY_US = 86_400_000_000;
/** Wall clocks differ by less where none is wrong. */
const SLACK_US = 1_000_000;

/** When the retention of a policy is over, by wall clocks; Infinity: never. */
export function endOf({ terms: { policy, sinceWallUs } }: PodPolicy): number {
  const { maxDays, legalHold } = policy.retention;
  return maxDays === null || legalHold ? Infinity : sinceWallUs + maxDays * DAY_US;
}

/** Whether some host may take the time of a pod to be over by one of the policies that it had. */
export function mayBeOver({ nowUs, scenario }: World, { policies }: Pick<OwnedPod, 'policies'>): boolean {
  const apartUs = scenario.faults.some(({ kind }) => kind === 'clock') ? CLOCKS_APART_US : SLACK_US;
  return policies.some(({ document }) => WALL_EPOCH_US + nowUs + apartUs >= endOf(document));
}

/** Whether a newer policy in force keeps a pod that has expired by the one its host knows, and the host has not waited `podMoveUs`. */
export function isErasedEarly(world: World, machine: Machine, pod: OwnedPod, known: PodPolicy): boolean {
  const { monoUs, wallUs } = world.stepper.clockOf(machine);
  const { document } = pod.policies.findLast(({ inForceUs }) => inForceUs <= world.nowUs)!;
  const isProlonged = document.terms.version > known.terms.version && wallUs < endOf(document);
  return isProlonged && Math.min(wallUs - endOf(known), monoUs) < machine.node.config.parameters.podMoveUs;
}
