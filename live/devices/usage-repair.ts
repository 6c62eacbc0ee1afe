/** Finds damage in a node's usage database, and rebuilds the database from its intact records (R6.1-12). */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { useShape } from '../../core/economy/ledger/documents.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import { recordOf, type DiskWrite } from '../../core/schema/disk-records.ts';
import { touchLocks } from '../base/lock.ts';
import { LiveIds } from '../base/identity.ts';
import { HighWaterMark } from './high-water-mark.ts';
import { USAGE_FILE, USAGE_MARK_FILE } from './stored-format.ts';
import { discardDraft, openDraft, publishDraft, UsageDamaged, type UsageDatabase } from './usage-database.ts';
import { IS_LAYOUT_KNOWN, UsagePages } from './usage-pages.ts';

/** A start and `node status` check only this many pages. The scrub checks all. */
export const QUICK_PAGES = 4_096;
const TURN_PAGES = 64;
const BATCH_WRITES = 10_000;

export class UsageRepair {
  private readonly path: string;
  private readonly mark: HighWaterMark;

  constructor(folder: string) {
    this.path = join(folder, USAGE_FILE);
    this.mark = new HighWaterMark(join(folder, USAGE_MARK_FILE));
  }

  /** Call this after each commit, so that a deleted or older file is noticed. */
  noteCommit(): void {
    const commits = this.countCommits();
    if (commits > (this.mark.read() ?? 0)) this.mark.raise(commits);
  }

  /** Describes the damage, or returns null. If a running node writes meanwhile, only its own scrub can tell. */
  findDamage(maxPages: number): string | null {
    const commits = this.countCommits();
    const check = this.check();
    for (let pages = 0; ; pages++) {
      if (pages % QUICK_PAGES === 0) touchLocks();
      const { done, value } = pages < maxPages ? check.next() : check.return(null);
      if (done === true) return this.countCommits() === commits ? value : null;
    }
  }

  /** Like `findDamage`, for the running node that has the database open. */
  async scrub(database: UsageDatabase, signal: AbortSignal): Promise<string | null> {
    const check = this.check();
    let release: (() => void) | undefined;
    try {
      let step = await database.betweenCommits(() => {
        // The first step checks the header, which LMDB reads to hold the pages.
        const first = check.next();
        if (first.done !== true) release = database.hold();
        return first;
      });
      for (let pages = 1; step.done !== true; pages++) {
        if (pages % TURN_PAGES === 0) await nextTurn();
        step = signal.aborted ? check.return(null) : check.next();
      }
      return step.value;
    } catch (error) {
      if (error instanceof UsageDamaged) return `${USAGE_FILE} is damaged`;
      throw error;
    } finally {
      check.return(null);
      release?.();
    }
  }

  /** Replaces the closed database, and keeps the damaged file beside it. It can be repeated after an interruption. */
  rebuild(report: (progress: string) => void): void {
    const { path } = this;
    const damaged = `${path}.damaged`;
    if (existsSync(path)) {
      // Until the new file is in place, the mark makes the database count as missing.
      if (!this.mark.read()) this.mark.raise(1);
      renameSync(path, damaged);
    }
    rmSync(`${path}-lock`, { force: true });
    if (existsSync(damaged)) this.copyRecords(damaged, report);
    this.mark.lower(this.countCommits());
  }

  private copyRecords(from: string, report: (progress: string) => void): void {
    const ids = new LiveIds([]);
    const pages = new UsagePages(from);
    const draft = openDraft(this.path);
    try {
      const batch: DiskWrite[] = [];
      let count = 0;
      for (const { key, value: document } of pages.rescue()) {
        // The other tables are derived from the records.
        const use = key.startsWith('u') ? readDocument(ids, useShape, document) : null;
        if (use === null) continue;
        if (count++ % BATCH_WRITES === 0) report(`rebuilding ${USAGE_FILE}: ${count - 1} records read`);
        batch.push({ key: `usage/${use.id}`, record: recordOf({ feature: { feature: 'usage', document } }) });
        if (batch.length < BATCH_WRITES) continue;
        draft.write(ids, batch.splice(0));
        touchLocks();
      }
      draft.write(ids, batch);
      draft.close();
      publishDraft(this.path);
    } finally {
      pages.close();
      draft.close();
      discardDraft(this.path);
    }
  }

  private *check(): Generator<void, string | null> {
    const acknowledged = this.mark.read() ?? 0;
    if (!existsSync(this.path)) return acknowledged > 0 ? `${USAGE_FILE} is missing` : null;
    if (!IS_LAYOUT_KNOWN) return null;
    const pages = new UsagePages(this.path);
    try {
      if (pages.commits < acknowledged) return `${USAGE_FILE} lacks its latest writes`;
      yield* pages.check();
      return null;
    } catch (error) {
      if (error instanceof RangeError) return `${USAGE_FILE} is damaged`;
      throw error;
    } finally {
      pages.close();
    }
  }

  private countCommits(): number {
    if (!IS_LAYOUT_KNOWN || !existsSync(this.path)) return 0;
    const pages = new UsagePages(this.path);
    try {
      return pages.commits;
    } finally {
      pages.close();
    }
  }
}
