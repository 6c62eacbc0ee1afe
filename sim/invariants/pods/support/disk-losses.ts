import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isLeaving } from './host-views.ts';
import { ceilingKnownTo } from '../../trust/written-rulings.ts';
import { COMMUNITY } from '../../support/constants.ts';
import { mayLackMajority } from '../../support/confirmed-changes.ts';

/** Time after the last fault by which a lost disk's data has been repaired from other replicas. */
export const REPAIR_US = 60_000_000;

/** Tracks disk losses and their repair. Until a loss is repaired, a second loss may destroy data that was on two disks. */
export class DiskLosses {
  /** True if a disk has lost data and there has been enough fault-free time to repair it. */
  isMadeGood = false;
  private blockedUs = 0;
  /** The last time at which all earlier losses had been repaired. */
  private repairedUs = 0;
  /** When each node was last leaving, demoted or outside its cluster. It has handed over its data, even if it returns. */
  readonly leftUs = new Map<Machine, number>();

  /** Call this every simulated second. */
  onTick(world: World): void {
    const { nowUs, machines } = world;
    const lacksMajority = machines.some((one) => one.diskLostUs >= 0 && mayLackMajority(world, one.cluster));
    if (lacksMajority || isRepairBlocked(world)) this.blockedUs = nowUs;
    let lostUs = -1;
    for (const machine of machines) {
      lostUs = Math.max(lostUs, machine.diskLostUs);
      if (isLeaving(machine) || isDemoted(world, machine)) this.leftUs.set(machine, nowUs);
    }
    const isTime = nowUs - Math.max(lostUs, this.blockedUs) >= REPAIR_US;
    this.isMadeGood = isTime && lostUs >= 0;
    if (isTime) this.repairedUs = nowUs;
  }

  /** Returns true if a host has handed over its data and has had no time to get it back. */
  hasLeftLately(machine: Machine): boolean {
    return (this.leftUs.get(machine) ?? -Infinity) > this.repairedUs - REPAIR_US;
  }

  /** Returns true if more than one disk has an unrepaired loss, so data on two disks may be gone. */
  isBeyondOne({ machines }: World): boolean {
    return machines.filter(({ diskLostUs }) => diskLostUs >= this.repairedUs).length > 1;
  }
}

/** Returns true if a pod host knows that it has been demoted below the level that a replica needs. */
function isDemoted(world: World, machine: Machine): boolean {
  return machine.spec.podStorage !== null && ceilingKnownTo(world, machine, machine.peer) < COMMUNITY;
}

/** Returns true if repair may be blocked: a fault is active, or a pod host is down, frozen, Byzantine or has corrupt records. */
function isRepairBlocked({ faults, machines }: World): boolean {
  if (faults.counts.some(({ isActing }) => isActing)) return true;
  return machines.some(
    ({ spec, isUp, pauses, adversary, platter }) =>
      spec.podStorage !== null && (!isUp || pauses > 0 || adversary !== null || platter.hasRotten),
  );
}
