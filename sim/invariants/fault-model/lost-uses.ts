import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostData } from './history.ts';
import { lastImpedimentUs } from './impediments.ts';
import { SLOW_REPAIR_US } from './limits.ts';

/**
 * Tracks the usage records that every disk has lost. A delayed or replayed message can bring such a record back to one
 * gateway. No sender is left to retry at the other gateway, which gets the record only from anti-entropy.
 */
export class LostUses {
  /** The last time at which no disk had the record, by its id. */
  private readonly lostUs = new Map<string, number>();

  /** Call this once a second with the records that are known to have been stored. */
  sample({ machines, nowUs }: World, ids: Iterable<string>): void {
    if (!machines.some((one) => hasLostData(one))) return;
    for (const id of ids) {
      const key = `usage/${id}`;
      const hasIt = ({ disk }: Machine): boolean => disk.records.has(key) && !disk.isRotten(key);
      if (!machines.some(hasIt)) this.lostUs.set(id, nowUs);
    }
  }

  /** Returns true if every disk has lost the record, unless it has returned and its repair is due. */
  awaitsRepair(world: World, cluster: number, id: string): boolean {
    const lostUs = this.lostUs.get(id);
    if (lostUs === undefined) return false;
    return world.nowUs < Math.max(lostUs, lastImpedimentUs(world, 'repair', cluster)) + SLOW_REPAIR_US;
  }
}
