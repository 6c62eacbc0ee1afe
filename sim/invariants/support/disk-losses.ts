import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** So long after the last harm has ended, everything that a lost disk had has been made good from others. */
export const MADE_GOOD_US = 60_000_000;

/** What a lost disk had is made good from others, and until then a second loss may take what lay on two. */
export class DiskLosses {
  /** Whether a disk has lost something, and nothing has kept others from making it good for long enough. */
  isMadeGood = false;
  private hinderedUs = 0;
  /** By when all that was lost before had been made good. */
  private madeGoodUs = 0;
  /** When each was last on its way out of its cluster, or out of it: it has handed over what it had, even if it comes back. */
  readonly leftUs = new Map<Machine, number>();

  /** To be told of every simulated second. */
  onTick(world: World): void {
    const { nowUs, machines } = world;
    if (isHindered(world)) this.hinderedUs = nowUs;
    let lostUs = -1;
    for (const machine of machines) {
      lostUs = Math.max(lostUs, machine.diskLostUs);
      if ((machine.node.affiliation?.leaving ?? null) !== null) this.leftUs.set(machine, nowUs);
    }
    const isTime = nowUs - Math.max(lostUs, this.hinderedUs) >= MADE_GOOD_US;
    this.isMadeGood = isTime && lostUs >= 0;
    if (isTime) this.madeGoodUs = nowUs;
  }

  /** Whether a host has handed over what it had, and has had no time to get it again. */
  hasLeftLately(machine: Machine): boolean {
    return (this.leftUs.get(machine) ?? -Infinity) > this.madeGoodUs - MADE_GOOD_US;
  }

  /** Whether more disks than one have lost something that nobody had time to make good: what lay on two may be gone. */
  isBeyondOne({ machines }: World): boolean {
    return machines.filter(({ diskLostUs }) => diskLostUs >= this.madeGoodUs).length > 1;
  }
}

/** Whether any harm acts, or a pod host does not run, or is not what it seems, or has lost what it will miss when it starts again. */
function isHindered({ faults, machines }: World): boolean {
  if (faults.counts.some(({ isActing }) => isActing)) return true;
  return machines.some(
    ({ spec, isUp, pauses, adversary, platter }) =>
      spec.podStorage !== null && (!isUp || pauses > 0 || adversary !== null || platter.hasRotten),
  );
}
