/**
 * Copies the usage records of a log in stored format 1 to 3 into the usage database.
 *
 * The log is only read here. The database is built as a draft, verified against the log and then renamed, so an
 * interrupted migration can simply be repeated. disk.ts removes the records from the log afterwards.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { History } from '../../core/economy/usage/history.ts';
import {
  keyRangeBetween,
  END_US,
  idInKey,
  UsageTables,
  usageRecordIn,
} from '../../core/economy/usage/tables.ts';
import { Totals } from '../../core/economy/usage/totals.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import type { DiskWrite } from '../../core/schema/disk-records.ts';
import { isFull } from '../../live/base/durable-file.ts';
import { touchLocks } from '../../live/base/lock.ts';
import { RecordLog } from '../../live/devices/record-log.ts';
import { RECORDS_FILE, USAGE_FILE } from '../../live/devices/stored-format.ts';
import { discardDraft, openDraft, publishDraft, UsageDatabase } from '../../live/devices/usage-database.ts';

const BATCH_WRITES = 10_000;
const REPORT_EVERY = 100_000;
const DAY_US = 24 * HOUR_US;

let steps = 0;

/** The migration blocks the timer that keeps the folder locked. */
function keepLock(): void {
  if (++steps % 1_000 === 0) touchLocks();
}

/** Reads a folder's record log. On return, the database durably holds all usage records that the log contains. */
export function readAndMigrate(folder: string, ids: Ids, report: (progress: string) => void): RecordLog {
  const logPath = join(folder, RECORDS_FILE);
  const path = join(folder, USAGE_FILE);
  // After a crash between the rename and the log's compaction, applying the same writes again changes nothing.
  const isDraft = !existsSync(path);
  const database = isDraft ? openDraft(path) : new UsageDatabase(path);
  try {
    const batch: DiskWrite[] = [];
    let count = 0;
    const onUsage = (write: DiskWrite): void => {
      keepLock();
      if (count++ % REPORT_EVERY === 0) report(`moving usage records to ${USAGE_FILE}: ${count - 1} done`);
      if (batch.push(write) === BATCH_WRITES) database.write(ids, batch.splice(0));
    };
    const log = new RecordLog(logPath, ids, { onUsage });
    if (!log.hasUsage) return log;
    database.write(ids, batch);
    database.close();
    report(`verifying ${USAGE_FILE} against ${RECORDS_FILE}`);
    const tables = new UsageTables(database, ids);
    if (!hasAllRecords(tables, logPath, ids) || !hasTrueTotals(tables))
      throw new Error(
        `${path} does not match ${RECORDS_FILE}, which is unchanged. Check the disk, and start the node again.`,
      );
    database.close();
    if (isDraft) publishDraft(path);
    return log;
  } catch (error) {
    if (!isFull(error)) throw error;
    throw new Error(
      `${folder}: the disk is too full to move the usage records to ${USAGE_FILE}. ${RECORDS_FILE} is unchanged. ` +
        'Free twice its size, and start the node again.',
      { cause: error },
    );
  } finally {
    database.close();
    discardDraft(path);
  }
}

/** Returns true if the last write of each key in the log matches the database, byte for byte. */
function hasAllRecords(tables: UsageTables, logPath: string, ids: Ids): boolean {
  const differing = new Set<string>();
  const onUsage = (write: DiskWrite): void => {
    keepLock();
    const stored = tables.findDocument(idInKey(write.key));
    if (
      stored === undefined ? usageRecordIn(ids, write) === null : stored === write.record?.feature?.document
    )
      differing.delete(write.key);
    else differing.add(write.key);
  };
  return new RecordLog(logPath, ids, { onUsage }).hasUsage && differing.size === 0;
}

/** Returns true if each account's totals, from which its bills are computed, equal the sums of its records. */
function hasTrueTotals(tables: UsageTables): boolean {
  return tables.subscribers().every((subscriber) => {
    const history = new History(tables, subscriber);
    const days = new Map<number, Totals>();
    for (const use of history.walk(keyRangeBetween(0, END_US, BATCH_WRITES))) {
      keepLock();
      const dayUs = use.wallUs - (use.wallUs % DAY_US);
      days.set(dayUs, (days.get(dayUs) ?? new Totals()).add(Totals.of(use)));
    }
    const all = [...days.values()].reduce((sum, day) => sum.add(day), new Totals());
    const isTrue = ([dayUs, day]: [number, Totals]): boolean =>
      day.equals(history.totals(dayUs, dayUs + DAY_US));
    return all.equals(history.totals(0, END_US)) && [...days].every(isTrue);
  });
}
