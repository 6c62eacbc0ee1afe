/**
 * Replay protection: remembers signed requests until they expire. The table is a fixed-size file whose expired entries
 * are reused, so it works on a full disk and survives a crash. A power failure can lose the last few seconds.
 */
import { openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { isFull, writeDurably } from '../../base/durable-file.ts';

export const REPLAY_FILE = 'heard-requests';
/** A request's hash selects one row, which has a fixed number of entries. */
const ROWS = 8_192;
const ROW_ENTRIES = 8;
/** An entry is the expiry time (wall clock, ms) and 8 bytes of the request's hash. */
const UNTIL_BYTES = 8;
const ENTRY_BYTES = 16;
const ROW_BYTES = ROW_ENTRIES * ENTRY_BYTES;

export type ReplayVerdict = 'new' | 'heard' | 'full';

export class ReplayGuard {
  private readonly table: Buffer;
  /** Null if the file cannot be created, in which case the table is kept only in memory. */
  private readonly file: number | null;

  constructor(folder: string) {
    const path = join(folder, REPLAY_FILE);
    const known = readTable(path);
    this.table = known ?? readTable(path, gunzipSync) ?? Buffer.alloc(ROWS * ROW_BYTES);
    this.file = openTable(path, known === null ? this.table : null);
  }

  /** Records a request by the SHA-256 of its signed text. After `full`, signing it again will select another row. */
  take(hash: string, untilMs: number, nowMs: number): ReplayVerdict {
    const digest = Buffer.from(hash, 'hex');
    const row = (digest.readUInt32LE(0) % ROWS) * ROW_BYTES;
    const name = digest.subarray(UNTIL_BYTES, ENTRY_BYTES);
    let free = -1;
    for (let at = row; at < row + ROW_BYTES; at += ENTRY_BYTES) {
      if (this.table.readDoubleLE(at) <= nowMs) free = at;
      else if (name.equals(this.table.subarray(at + UNTIL_BYTES, at + ENTRY_BYTES))) return 'heard';
    }
    if (free < 0) return 'full';
    this.table.writeDoubleLE(untilMs, free);
    name.copy(this.table, free + UNTIL_BYTES);
    this.store(free);
    return 'new';
  }

  /** A full copy-on-write disk refuses even an overwrite. The entry then stays in memory, so that the node still serves. */
  private store(at: number): void {
    try {
      if (this.file !== null) writeSync(this.file, this.table, at, ENTRY_BYTES, at);
    } catch (error) {
      if (!isFull(error)) throw error;
    }
  }
}

/** Returns the table for a backup: compressed, and without expired entries. A restored node expands it when it starts. */
export function packReplayTable(folder: string, nowMs: number): Buffer | null {
  const path = join(folder, REPLAY_FILE);
  const table = readTable(path) ?? readTable(path, gunzipSync);
  if (table === null) return null;
  for (let at = 0; at < table.length; at += ENTRY_BYTES)
    if (table.readDoubleLE(at) <= nowMs) table.fill(0, at, at + ENTRY_BYTES);
  return gzipSync(table);
}

/** Returns null if the file is missing or truncated. */
function readTable(path: string, decode = (bytes: Buffer): Buffer => bytes): Buffer | null {
  try {
    const bytes = decode(readFileSync(path));
    return bytes.length === ROWS * ROW_BYTES ? bytes : null;
  } catch {
    return null;
  }
}

/** @param fresh a new table, which is written in full to allocate its disk space */
function openTable(path: string, fresh: Buffer | null): number | null {
  try {
    if (fresh !== null) writeDurably(path, fresh, 0o600);
    return openSync(path, 'r+');
  } catch {
    return null;
  }
}
