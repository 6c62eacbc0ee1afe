/** Journal rotation: a node's journal is split into files, and the oldest are deleted to stay within a size limit. */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { onDiskThread } from './disk-thread.ts';
import { JournalWriter, type JournalHeader, type JournalStep } from './journal.ts';
import type { NodeSnapshot } from './node-snapshot.ts';

export interface JournalLimits {
  /** Limit for all journals of a node, including earlier boots. 0 disables journaling. */
  readonly bytes: number;
  /** Number of files within the limit. With more files, each rotation discards less. */
  readonly parts: number;
}

export const JOURNAL_LIMITS: JournalLimits = { bytes: 64_000_000, parts: 8 };

/** Delay before a new journal is started after a write failure. */
const RETRY_MS = 60_000;
/** A file's entries are at least this many times as large as the pods in its snapshot. */
const SNAPSHOTS_PER_PART = 2;
const NAME = /^journal-(\d{1,15})(?:\.(\d{1,9}))?\.jsonl$/;

export interface JournalId {
  readonly boot: number;
  /** 1-based. */
  readonly part: number;
}

/** Parses a journal's file name. Returns null for any other file. */
export function parseJournalName(name: string): JournalId | null {
  const [, boot, part] = NAME.exec(name) ?? [];
  return boot === undefined ? null : { boot: Number(boot), part: Number(part ?? 1) };
}

export function nameOfJournal({ boot, part }: JournalId): string {
  return part === 1 ? `journal-${boot}.jsonl` : `journal-${boot}.${part}.jsonl`;
}

/** Returns the journal file names in a folder, oldest first. */
export function listJournals(folder: string): string[] {
  return readdirSync(folder)
    .flatMap((name) => parseJournalName(name) ?? [])
    .sort((left, right) => left.boot - right.boot || left.part - right.part)
    .map(nameOfJournal);
}

export interface JournalRingOptions {
  readonly folder: string;
  readonly boot: number;
  readonly room: JournalLimits;
  readonly header: JournalHeader;
  readonly saveState: () => NodeSnapshot;
  /** Estimates the part of a snapshot that grows with the node's pods. */
  readonly podStateBytes?: () => number;
  readonly sign: (hash: string) => string;
  /** Called with the cause when journaling is first suspended. */
  readonly onGivenUp: (error: Error) => void;
  /** Called when journaling ends for this boot, with the size limit that would let it continue. */
  readonly onOutgrown?: (neededBytes: number) => void;
}

/**
 * Write errors never reach the node. Journaling pauses, and later resumes from a new snapshot.
 *
 * A snapshot of many pods would stall the node and multiply its disk writes. Such a host therefore stays in its current file,
 * and ends the journal when that file reaches the limit. Every file that exists can still be replayed.
 */
export class JournalRing {
  /** Entries written in this boot. */
  entries = 0;
  private readonly options: JournalRingOptions;
  private readonly partBytes: number;
  private part = 0;
  /** The size of the current file's entries at which the limits are checked next. */
  private dueBytes = 0;
  private writer: JournalWriter | null = null;
  private restUntilMs = 0;
  private isOver = false;

  constructor(options: JournalRingOptions) {
    this.options = options;
    const { bytes, parts } = options.room;
    this.partBytes = Math.floor(bytes / parts);
    if (bytes === 0) this.isOver = true;
    else this.begin(options.header);
  }

  append(step: JournalStep): void {
    if (this.isOver) return;
    if (this.writer !== null) {
      this.writer.append(step);
      this.entries++;
    }
    // The state after a failed step may be inconsistent, so do not take a snapshot of it.
    if (step.broken !== null) return;
    if (this.writer === null ? performance.now() < this.restUntilMs : this.writer.entryBytes < this.dueBytes)
      return;
    const stateBytes = this.options.podStateBytes?.() ?? 0;
    if (stateBytes * SNAPSHOTS_PER_PART > this.partBytes) return this.extend(stateBytes);
    void this.writer?.close(this.options.sign);
    this.writer = null;
    this.rotate();
  }

  /** Ends the journal with a signed seal. Resolves once the file is written. */
  async close(): Promise<void> {
    this.isOver = true;
    await this.writer?.close(this.options.sign);
  }

  /** Ends the journal without a seal. */
  leave(): void {
    this.isOver = true;
    this.writer?.leave();
  }

  /** Lets the current file grow by another part, or ends the journal if there is no room for that. */
  private extend(stateBytes: number): void {
    const { room, onOutgrown } = this.options;
    const end = (): void => {
      if (this.isOver) return;
      void this.close();
      onOutgrown?.(stateBytes * SNAPSHOTS_PER_PART * room.parts);
    };
    this.dueBytes += this.partBytes;
    if (this.writer === null || this.dueBytes >= room.bytes) end();
    else this.makeRoom(end);
  }

  private rotate(): void {
    try {
      this.begin({ ...this.options.header, state: this.options.saveState() });
    } catch (error) {
      this.suspend(error as Error);
    }
  }

  private begin(header: JournalHeader): void {
    const { folder, boot } = this.options;
    const path = join(folder, nameOfJournal({ boot, part: ++this.part }));
    this.dueBytes = this.partBytes;
    this.makeRoom();
    this.writer = new JournalWriter(path, header, (error) => this.suspend(error));
    // The header's snapshot may be large, so check the limit again.
    this.makeRoom();
  }

  private suspend(error: Error): void {
    const { writer } = this;
    this.writer = null;
    writer?.leave();
    const isNew = this.restUntilMs === 0;
    this.restUntilMs = performance.now() + RETRY_MS;
    if (isNew) this.options.onGivenUp(error);
  }

  /** The disk thread does this before it writes any later entry. */
  private makeRoom(onNoRoom = (): void => undefined): void {
    const { folder, boot, room } = this.options;
    const current = nameOfJournal({ boot, part: this.part });
    onDiskThread('trimJournals', folder, current, room.bytes - this.partBytes).then(
      (fits) => (fits ? undefined : onNoRoom()),
      (error: Error) => this.suspend(error),
    );
  }
}

/** Deletes the oldest files, except the current one, until all fit into `maxBytes`. Returns false if they do not. */
export function trimJournals(folder: string, current: string, maxBytes: number): boolean {
  const files = listJournals(folder).map((name) => join(folder, name));
  const sizes = files.map((path) => statSync(path).size);
  let usedBytes = sizes.reduce((sum, size) => sum + size, 0);
  files.forEach((path, i) => {
    if (usedBytes <= maxBytes || path === join(folder, current)) return;
    rmSync(path, { force: true });
    usedBytes -= sizes[i]!;
  });
  return usedBytes <= maxBytes;
}
