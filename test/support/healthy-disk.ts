import { isUsageKey } from '../../core/economy/usage/tables.ts';
import { DISK_FINE } from '../../core/schema/disk-conditions.ts';
import { MAX_DISK_PAGE, type DiskRecord } from '../../core/schema/disk-records.ts';
import type { Loaded, Store } from '../../core/schema/kinds.ts';

/** Returns a healthy disk's reply to LOAD. */
export function loadPageOf(disk: ReadonlyMap<string, DiskRecord>, after = ''): Loaded {
  const keys = [...disk.keys()]
    .filter((key) => key > after && !isUsageKey(key))
    .sort((left, right) => (left < right ? -1 : 1));
  const page = keys.slice(0, MAX_DISK_PAGE);
  return {
    entries: page.map((key) => ({ key, record: disk.get(key)! })),
    corrupt: [],
    next: keys.length > page.length ? page[page.length - 1] : '',
    condition: DISK_FINE,
  };
}

/** Applies the writes of a STORE. */
export function applyStore(disk: Map<string, DiskRecord>, { writes }: Store): number {
  for (const { key, record } of writes) {
    if (record === null) disk.delete(key);
    else disk.set(key, record);
  }
  return DISK_FINE;
}
