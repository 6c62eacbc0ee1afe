/**
 * Reads back what a running node needs after a restart, and repairs it (R6.1-12): the record log from memory, and the small
 * files from their spares. The core scrubs the chunks and keys of pods.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { onDiskThread } from './disk-thread.ts';
import type { RecordLog } from './record-log.ts';
import { SharedPass } from './shared-pass.ts';
import { RECORDS_FILE, USAGE_FILE } from './stored-format.ts';
import type { UsageDatabase } from './usage-database.ts';
import { UsageRepair } from './usage-repair.ts';

const FIRST_SCRUB_MS = 60_000;
const SCRUB_MS = 10 * 60_000;
const MAX_SCRUB_MS = 7 * 86_400_000;
/** A large folder is scrubbed less often, so that the average rate stays below this. */
const SCRUB_BYTES_PER_MS = 100;

export interface ScrubEvents {
  /** Returns false if the node could not start with this file as it is now. */
  readonly isUsable?: (name: string) => boolean;
  readonly onRepaired?: (name: string) => void;
  /** Called once if the usage database is damaged. The next boot rebuilds it. */
  readonly onUsageDamaged?: () => void;
}

export class FolderScrub {
  /** What the latest passes could not repair. */
  readonly faults = new Map<'records' | 'usage', string>();
  private readonly folder: string;
  private readonly log: RecordLog;
  private readonly usage: UsageDatabase;
  private readonly events: ScrubEvents;
  private readonly closing = new AbortController();
  private readonly recordsPass = new SharedPass(
    () => this.attempt('records', () => this.repairRecords()),
    () => this.sizeOf(RECORDS_FILE),
  );
  private readonly usagePass = new SharedPass(
    () => this.attempt('usage', () => this.checkUsage()),
    () => this.sizeOf(USAGE_FILE),
  );
  /** The small files that have been in order during this boot. */
  private readonly needed = new Set<string>();
  private usageDamage: string | null = null;
  private timer: NodeJS.Timeout | undefined;

  constructor(folder: string, log: RecordLog, usage: UsageDatabase, events: ScrubEvents) {
    this.folder = folder;
    this.log = log;
    this.usage = usage;
    this.events = events;
  }

  /** Writes the first spares, and schedules the passes. */
  start(): void {
    void this.attempt('records', () => this.repairSmallFiles());
    this.schedule(FIRST_SCRUB_MS);
  }

  /** Reads everything. Returns true if it is intact, or has been repaired. */
  async scrub(): Promise<boolean> {
    return (await Promise.all([this.recordsPass.run(), this.usagePass.run()])).every(Boolean);
  }

  /** Like `scrub`, but cheap enough to call for each pod: after a recent pass over a large log, it reads only the new lines. */
  async readBack(includesUsage: boolean): Promise<boolean> {
    const { recordsPass, usagePass } = this;
    if (includesUsage && !(await usagePass.isRecent()) && !(await usagePass.run())) return false;
    return ((await recordsPass.isRecent()) && (await this.log.verify('new'))) || recordsPass.run();
  }

  /** Takes the last chance to repair from memory. */
  async close(): Promise<void> {
    if (this.closing.signal.aborted) return;
    this.closing.abort();
    clearTimeout(this.timer);
    await Promise.all([this.timer && this.recordsPass.run(), this.usagePass.isRecent()]);
  }

  private schedule(delayMs: number): void {
    if (this.closing.signal.aborted) return;
    this.timer = setTimeout(() => void this.scrubAndSchedule(), Math.min(delayMs, MAX_SCRUB_MS)).unref();
  }

  private async scrubAndSchedule(): Promise<void> {
    if (!(await this.scrub())) return this.schedule(FIRST_SCRUB_MS);
    const bytes = this.sizeOf(RECORDS_FILE) + this.sizeOf(USAGE_FILE);
    this.schedule(Math.max(SCRUB_MS, bytes / SCRUB_BYTES_PER_MS));
  }

  private async attempt(part: 'records' | 'usage', act: () => Promise<void>): Promise<boolean> {
    try {
      await act();
      this.faults.delete(part);
      return true;
    } catch (error) {
      this.faults.set(part, (error as Error).message);
      return false;
    }
  }

  private async repairRecords(): Promise<void> {
    if (!(await this.log.verify('all'))) {
      await this.log.rewrite();
      if (!(await this.log.verify('all'))) throw new Error(`${RECORDS_FILE} is damaged again after a repair`);
      this.events.onRepaired?.(RECORDS_FILE);
    }
    await this.repairSmallFiles();
  }

  private async repairSmallFiles(): Promise<void> {
    const { folder, events } = this;
    for (const name of await onDiskThread('repairFiles', folder)) events.onRepaired?.(name);
    const first = await onDiskThread('updateSpares', folder, []);
    const usable = first.unchecked.filter((name) => events.isUsable?.(name) ?? true);
    const { intact } = usable.length === 0 ? first : await onDiskThread('updateSpares', folder, usable);
    for (const name of intact) this.needed.add(name);
    const broken = [...this.needed].filter((name) => !intact.includes(name));
    if (broken.length > 0) throw new Error(`missing or invalid: ${broken.join(', ')}`);
  }

  private async checkUsage(): Promise<void> {
    if (this.usageDamage === null) {
      const damage = await new UsageRepair(this.folder).scrub(this.usage, this.closing.signal);
      if (damage === null) return;
      await onDiskThread('noteLoss', this.folder, ['usage'], damage);
      this.usageDamage = damage;
      this.events.onUsageDamaged?.();
    }
    throw new Error(`${this.usageDamage}, and will be rebuilt at the next start`);
  }

  private sizeOf(name: string): number {
    return statSync(join(this.folder, name), { throwIfNoEntry: false })?.size ?? 0;
  }
}
