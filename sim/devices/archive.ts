import type { UsageRecord } from '../../core/economy/ledger/documents.ts';
import { applyUsageWrites, idInKey, isUsageKey, usageRecordIn } from '../../core/economy/usage/tables.ts';
import type { Archive, KeyRange, Tables, WritableTables } from '../../core/feature/archive.ts';
import type { Ids, Peer } from '../../core/kernel/peers.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { DiskWrite } from '../../core/schema/disk-records.ts';

interface Table {
  readonly rows: Map<string, string>;
  /** The sorted keys. Null until the first scan, because some tables are never scanned. */
  keys: string[] | null;
}

/** The tables of a simulated node's archive. They mirror the usage records on its disk, which disk faults act on. */
export class SimulatedArchive implements Archive, WritableTables {
  /** The same records by subscriber and id, so that invariants need not trust the tables. */
  readonly uses = new Map<Peer, Map<string, UsageRecord>>();
  private readonly subscribers = new Map<string, Peer>();
  private readonly tables = new Map<string, Table>();

  read<T>(_: unknown, query: (tables: Tables) => T): T {
    return query(this);
  }

  get(table: string, key: string): string | undefined {
    return this.tables.get(table)?.rows.get(key);
  }

  scan(name: string, { from, before, limit, isReversed }: KeyRange): string[] {
    const table = this.tables.get(name);
    if (table === undefined) return [];
    const keys = (table.keys ??= [...table.rows.keys()].sort(compareTexts));
    const first = countBelow(keys, from);
    const end = countBelow(keys, before);
    const found =
      isReversed === true
        ? keys.slice(Math.max(first, end - limit), end).reverse()
        : keys.slice(first, Math.min(end, first + limit));
    return found.map((key) => table.rows.get(key)!);
  }

  cache(table: string, key: string, value: string): void {
    this.put(table, key, value);
  }

  put(table: string, key: string, value: string | null): void {
    if (!this.tables.has(table)) this.tables.set(table, { rows: new Map(), keys: null });
    const { rows, keys } = this.tables.get(table)!;
    if (value !== null) {
      if (!rows.has(key)) keys?.splice(countBelow(keys, key), 0, key);
      rows.set(key, value);
    } else if (rows.delete(key)) keys?.splice(countBelow(keys, key), 1);
  }

  apply(ids: Ids, writes: readonly DiskWrite[]): this {
    applyUsageWrites(this, ids, writes);
    for (const write of writes) {
      const id = idInKey(write.key);
      const use = usageRecordIn(ids, write);
      this.uses.get(this.subscribers.get(id) ?? -1)?.delete(id);
      if (use === null) continue;
      this.subscribers.set(id, use.subscriber);
      const own = this.uses.get(use.subscriber) ?? new Map<string, UsageRecord>();
      // Checkpoints share frozen objects instead of copying them.
      this.uses.set(use.subscriber, own.set(id, Object.freeze(use)));
    }
    return this;
  }
}

function countBelow(sorted: readonly string[], key: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle] < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns null until the node has stored a usage record, which most nodes never do. */
export function archiveOf({ archive }: Node): SimulatedArchive | null {
  return archive instanceof SimulatedArchive ? archive : null;
}

/** Applies the usage records among a node's completed writes to its archive. */
export function archiveWrites(node: Node, writes: readonly DiskWrite[]): void {
  const ofUsage = writes.filter(({ key }) => isUsageKey(key));
  if (ofUsage.length > 0)
    node.archive = (archiveOf(node) ?? new SimulatedArchive()).apply(node.pure, ofUsage);
}

/** Rebuilds a node's archive before a boot, from the records that have survived on its disk. */
export function reopenArchive(node: Node, listRecords: () => readonly DiskWrite[]): void {
  if (archiveOf(node) === null) return;
  node.archive = new SimulatedArchive();
  archiveWrites(node, listRecords());
}
