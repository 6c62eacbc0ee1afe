import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadNodeFault } from './exemptions.ts';

/**
 * Returns true if a change that these hosts confirmed at `sinceUs` need not hold (R6.1-11). Added, removed, wiped and
 * restored hosts are no excuse. Only these are:
 *
 * - An operator has reset the majority, and was warned.
 * - A disk has silently lost synced writes.
 * - Every host that had joined has lost data since, as when a sole host is restored.
 */
export function mayBeUndone(world: World, hosts: readonly Machine[], sinceUs: number): boolean {
  const hasLostData = ({ diskLostUs, spec }: Machine): boolean =>
    diskLostUs >= sinceUs || hadNodeFault(world, spec.name, ['bitRot']);
  return (
    hosts.some(({ cluster }) => world.orders.majorityResets.clusters.has(cluster)) ||
    hosts.some(({ spec }) => hadNodeFault(world, spec.name, ['lostWrite'])) ||
    hosts.filter(({ spec }) => (spec.joinsUs ?? 0) <= sinceUs).every(hasLostData)
  );
}
