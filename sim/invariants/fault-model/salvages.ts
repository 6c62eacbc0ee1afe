/** The consents and API keys that salvages and rollbacks have voided (R6.1-12, R6.1-14). */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isInService, isSettled } from './settled.ts';

/** Returns true if a node may treat a grant or an API key with this date as void. */
export function mayBeVoid(
  { faults, orders }: World,
  signedWallUs: number,
  kind: 'grants' | 'keys' = 'grants',
): boolean {
  if (signedWallUs <= orders.resubmissions.voided[kind]) return true;
  return faults.salvages.some(({ wallUs }) => signedWallUs <= wallUs);
}

/** Returns true if one of `hosts` has voided a grant. That binds itself at once, and the others once the cluster has settled. */
export function mustBeVoid(
  world: World,
  at: Machine,
  hosts: readonly Machine[],
  signedWallUs: number,
): boolean {
  return world.faults.salvages.some(({ machine, atUs, wallUs }) => {
    const salvaged = world.machines[machine];
    if (signedWallUs > wallUs || !hosts.includes(salvaged) || salvaged.diskLostUs > atUs) return false;
    if (at === salvaged) return true;
    return (
      isInService(world, salvaged) && isInService(world, at) && isSettled(world, at.cluster, world.nowUs)
    );
  });
}
