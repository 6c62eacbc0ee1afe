/** Reads from the disks which promises an operator's reset of a majority may have undone (R6.1-11). */
import type { StoredHostSet } from '../../../core/schema/host-sets.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isRetired } from '../support/host-sets.ts';
import { worldPeerOf } from '../support/node-conditions.ts';
import { NEWS_US, type Limit } from './limits.ts';
import { wasMajorityReset } from './orders.ts';
import { majorityOn } from './pod-hosts.ts';

/** The resets of the majority among one cluster's pod hosts or key hosts. */
export class ResetHistory {
  private readonly kind: Limit;
  private readonly hosts: readonly Machine[];
  /** The date of the latest reset that a disk has had, or 0. */
  private resetWallUs = 0;
  private untilUs: number | null = null;

  constructor(kind: Limit, hosts: readonly Machine[]) {
    this.kind = kind;
    this.hosts = hosts;
  }

  /**
   * Returns the time up to which confirmed changes may be undone, or null if there was no reset. That is the time of the
   * reset, unless hosts that have not learned of it have since been able to form their earlier majority.
   */
  findUndoneUntil(world: World): number | null {
    const { hosts } = this;
    if (!hosts.some(({ cluster }) => wasMajorityReset(world, cluster))) return null;
    const stored = new Map(hosts.map((host) => [host, this.readSet(world, host)]));
    const latestWallUs = Math.max(...[...stored.values()].map((one) => one?.set?.resetWallUs ?? 0));
    if (latestWallUs > this.resetWallUs) {
      this.resetWallUs = latestWallUs;
      this.untilUs = Math.max(this.untilUs ?? 0, world.nowUs);
    }
    // The leases of the earlier majority outlast it.
    if (hosts.some((host) => this.hasEarlierMajority(world, host, stored)))
      this.untilUs = world.nowUs + NEWS_US;
    return this.untilUs;
  }

  /** Returns true if at least half of the hosts in this host's set run with their listed disks, unaware of the reset. */
  private hasEarlierMajority(
    world: World,
    host: Machine,
    stored: ReadonlyMap<Machine, StoredHostSet | null>,
  ): boolean {
    const isUnaware = (one: Machine): boolean =>
      one.isUp && (stored.get(one)?.set?.resetWallUs ?? Infinity) < this.resetWallUs;
    if (!isUnaware(host)) return false;
    const listed = stored.get(host)!.set!.disks.filter((one) => !isRetired(one));
    const present = listed.filter((one) => {
      const other = world.machines[worldPeerOf(world, host, one.host)];
      return other !== undefined && isUnaware(other) && stored.get(other)!.disk === one.disk;
    });
    return 2 * present.length >= new Set(listed.map((one) => one.host)).size;
  }

  private readSet({ orders }: World, host: Machine): StoredHostSet | null {
    return this.kind === 'policies' ? majorityOn(host) : orders.keyOwners.hostSetOnDisk(host);
  }
}
