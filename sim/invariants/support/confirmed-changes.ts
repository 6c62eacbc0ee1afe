import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadNodeFault } from './exemptions.ts';
import { isCounted, isRetired } from './host-sets.ts';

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

/** Returns true if a cluster's pod hosts may lack a majority, because half of the disks that count are lost or down. */
export function mayLackMajority({ machines }: World, cluster: number): boolean {
  const storedOn = ({ platter }: Machine) => platter.records.get('pods')?.circle?.majority;
  return machines.some((machine) => {
    const disks = machine.cluster === cluster && machine.isUp ? (storedOn(machine)?.set?.disks ?? []) : [];
    const missing = disks.filter((one) => {
      const host = machines[one.host];
      return !isRetired(one) && (host?.isUp !== true || storedOn(host)?.disk !== one.disk);
    });
    const intact = disks.filter((one) => isCounted(one) && !missing.includes(one));
    return missing.length > 0 && missing.length >= intact.length;
  });
}
