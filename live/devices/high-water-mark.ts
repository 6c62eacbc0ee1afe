import { closeSync, constants, fsyncSync, openSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { isFull, syncFile } from '../base/durable-file.ts';
import { readIfThere } from './damaged-reads.ts';

const DIGITS = 16;
const SYNC_MS = 5_000;

/** The timers of the marks that have been raised but not synced, by path. */
const unsynced = new Map<string, NodeJS.Timeout>();

/**
 * A small file that says how far another file had grown, so that losing the end of that file does not look like a crash.
 *
 * The mark is raised only after the data is durable, so it is never too high. It is synced within SYNC_MS instead of with
 * each write. It is therefore exact after the process dies, and at most that far behind after a power failure.
 */
export class HighWaterMark {
  private readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Returns null if the mark is missing or damaged. */
  read(): number | null {
    const text = readIfThere(this.path)?.toString('latin1') ?? '';
    const value = Number(text.slice(0, DIGITS));
    return text.startsWith(textOf(value)) ? value : null;
  }

  /** Never throws, because the data is already stored. The next write or scrub tries again. */
  raise(value: number): void {
    try {
      this.write(value, false);
    } catch {
      return;
    }
    if (!unsynced.has(this.path)) unsynced.set(this.path, setTimeout(() => this.sync(), SYNC_MS).unref());
  }

  /** Durably lowers the mark. Call it before the data is replaced with less. */
  lower(value: number): void {
    const current = this.read();
    try {
      this.write(Math.min(current ?? 0, value), true);
      clearTimeout(unsynced.get(this.path));
      unsynced.delete(this.path);
    } catch (error) {
      if (current !== null || !isFull(error)) throw error;
    }
  }

  private sync(): void {
    unsynced.delete(this.path);
    try {
      syncFile(this.path);
    } catch {
      // A mark that stays low causes no false alarm.
    }
  }

  /** Writes in place, which needs no free space. */
  private write(value: number, isSynced: boolean): void {
    const file = openSync(this.path, constants.O_WRONLY | constants.O_CREAT, 0o644);
    try {
      writeSync(file, textOf(value), 0);
      if (isSynced) fsyncSync(file);
    } finally {
      closeSync(file);
    }
  }
}

function textOf(value: number): string {
  const digits = String(value).padStart(DIGITS, '0');
  return `${digits} ${crc32(digits).toString(16).padStart(8, '0')}\n`;
}
