/** The disk thread's side of `UsageDatabase.commit`. It opens the same file, which LMDB lets several threads share. */
import { dirname } from 'node:path';
import type { DiskWrite } from '../../core/schema/disk-records.ts';
import { LiveIds } from '../base/identity.ts';
import { UsageDatabase } from './usage-database.ts';
import { UsageRepair } from './usage-repair.ts';

const databases = new Map<string, UsageDatabase>();

/** Applies the writes atomically, saves the cached rows with them, and syncs both. */
export function writeUsage(
  path: string,
  writes: readonly DiskWrite[],
  cached: ReadonlyMap<string, string>,
): void {
  const database = databases.get(path) ?? new UsageDatabase(path);
  databases.set(path, database);
  // Usage records and their tables hold ids, so any numbering of the peers gives the same rows.
  database.write(new LiveIds([]), writes, cached);
  noteUsageCommit(dirname(path));
}

export function noteUsageCommit(folder: string): void {
  new UsageRepair(folder).noteCommit();
}

export function closeUsage(path: string): void {
  databases.get(path)?.close();
  databases.delete(path);
}
