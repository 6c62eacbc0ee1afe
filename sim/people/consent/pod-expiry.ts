import { expiryOf } from '../../../core/schema/location-policy.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';
import type { World } from '../../world/world.ts';
import { WALL_SKEW_BOUND_US } from '../../../core/schema/request-spec.ts';

/** Returns true if a pod is deleted, or its retention period may have expired given clock skew. */
export function isGone({ nowUs }: World, { deletedUs, policies }: OwnedPod): boolean {
  return (
    deletedUs < Infinity ||
    policies.some(
      ({ document: { terms } }) =>
        WALL_EPOCH_US + nowUs + WALL_SKEW_BOUND_US >= (expiryOf(terms.policy, terms.sinceWallUs) ?? Infinity),
    )
  );
}
