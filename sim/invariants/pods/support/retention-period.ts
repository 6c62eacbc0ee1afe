/** Retention periods of pods (R6.1-5), computed independently of the core. */
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { endOf } from '../../support/pod-policies.ts';

/** Returns true if a newer policy extends the retention that the host knows, and the host has not waited `podMoveUs`. */
export function isErasedEarly(world: World, machine: Machine, pod: OwnedPod, known: PodPolicy): boolean {
  const { monoUs, wallUs } = world.stepper.clockOf(machine);
  const { document } = pod.policies.findLast(({ inForceUs }) => inForceUs <= world.nowUs)!;
  const isProlonged = document.terms.version > known.terms.version && wallUs < endOf(document);
  return isProlonged && Math.min(wallUs - endOf(known), monoUs) < parameterRangesOf(world)[0].podMoveUs;
}
