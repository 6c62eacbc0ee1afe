import { diskEntryShape, type DiskEntry, type DiskRecord } from '../../core/schema/disk-records.ts';
import { list } from '../../core/kernel/shape.ts';
import type { Interner } from '../base/interner.ts';

/** Maximum number of records that are kept in a list instead of a map. A typical node stores three records. */
const FEW = 3;
const fewShape = list(diskEntryShape, FEW);
const NONE: DiskEntry[] = [];

const KEYS = {
  pod: new Map<string, string>(),
  'pod-law': new Map<string, string>(),
  'pod-staged': new Map<string, string>(),
};
const MAX_CACHED_KEYS = 1 << 16;

/** A disk's records by key. Small inventories are immutable lists, which identical disks share. Larger ones are maps. */
export class RecordInventory {
  private few = NONE;
  private many: Map<string, DiskRecord> | null = null;

  get size(): number {
    return this.many === null ? this.few.length : this.many.size;
  }

  get(key: string): DiskRecord | undefined {
    if (this.many !== null) return this.many.get(key);
    return this.few.find((entry) => entry.key === key)?.record;
  }

  /** Returns a pod's record or metadata. Invariants call this often, so key strings are cached to avoid rehashing them. */
  under(sort: keyof typeof KEYS, pod: string): DiskRecord | undefined {
    const keys = KEYS[sort];
    let key = keys.get(pod);
    if (keys.size >= MAX_CACHED_KEYS) keys.clear();
    if (key === undefined) keys.set(pod, (key = `${sort}/${pod}`));
    return this.get(key);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  keys(): string[] {
    return this.many === null ? this.few.map(({ key }) => key) : [...this.many.keys()];
  }

  set(key: string, record: DiskRecord): void {
    if (this.many !== null) {
      this.many.set(key, record);
      return;
    }
    const at = this.few.findIndex((entry) => entry.key === key);
    const entry = { key, record };
    const few = at < 0 ? [...this.few, entry] : this.few.with(at, entry);
    if (few.length <= FEW) this.few = few;
    else {
      this.many = new Map(few.map((one) => [one.key, one.record]));
      this.few = NONE;
    }
  }

  delete(key: string): void {
    if (this.many !== null) this.many.delete(key);
    else this.few = this.few.filter((entry) => entry.key !== key);
  }

  clear(): void {
    this.few = NONE;
    this.many = null;
  }

  /** Interns the list, so that disks with the same records share it. */
  share(alike: Interner): void {
    if (this.few !== NONE) this.few = alike.once(fewShape, this.few);
  }
}
