/**
 * Replay protection: remembers signed requests until they expire. The table is a fixed-size file whose expired entries
 * are reused, so it works on a full disk and survives a crash. A power failure can lose the last few seconds.
 *
 * A request does not wait for the disk. The disk thread works in order, so it writes the entry before any record that the
 * request causes.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { onDiskThread } from '../../devices/disk-thread.ts';

export const REPLAY_FILE = 'heard-requests';
/** A request's hash selects one row, which has a fixed number of entries. */
const ROWS = 8_192;
const ROW_ENTRIES = 8;
/** An entry is the expiry time (wall clock, ms) and 8 bytes of the request's hash. */
const UNTIL_BYTES = 8;
const ENTRY_BYTES = 16;
const ROW_BYTES = ROW_ENTRIES * ENTRY_BYTES;
/** While this many entries wait for a stalled disk, further ones stay only in memory. */
const MAX_UNWRITTEN = ROWS * ROW_ENTRIES;

export type ReplayVerdict = 'new' | 'heard' | 'full';

export class ReplayGuard {
  private readonly table: Buffer;
  private readonly path: string;
  private unwritten = 0;

  /** If the file cannot be created, the table is kept only in memory. */
  constructor(folder: string) {
    const path = join(folder, REPLAY_FILE);
    const known = readTable(path);
    this.path = path;
    this.table = known ?? readTable(path, gunzipSync) ?? Buffer.alloc(ROWS * ROW_BYTES);
    // A new table is written in full, to allocate its disk space.
    if (known === null) onDiskThread('writeDurably', path, this.table, 0o600).catch(() => undefined);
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
    if (this.unwritten >= MAX_UNWRITTEN) return;
    this.unwritten++;
    // A message would copy the whole buffer behind a view.
    const entry = Uint8Array.from(this.table.subarray(at, at + ENTRY_BYTES));
    void Promise.allSettled([onDiskThread('writeAt', this.path, at, entry)]).then(() => this.unwritten--);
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
