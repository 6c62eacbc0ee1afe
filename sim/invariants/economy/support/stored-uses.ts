import type { World } from '../../../world/world.ts';
import { isMemberOnDisk } from '../../support/written-membership.ts';

/** Returns true if an honest member has the usage record. `uses-kept` judges whether the loss of every copy was acceptable. */
export function isStoredIn(world: World, cluster: number, id: string): boolean {
  const key = `usage/${id}`;
  return world.machines.some(
    (one) =>
      one.cluster === cluster &&
      one.adversary === null &&
      one.disk.records.has(key) &&
      !one.disk.isRotten(key) &&
      isMemberOnDisk(world, one),
  );
}
