/**
 * Which signed requests have counted, until their time is over, so that none counts twice. It is a table of a fixed size on disk: what
 * comes takes the place of what means nothing any more. So it neither grows nor needs room on a full disk, and a gateway that was killed
 * starts with what it knew. After a loss of power what came in the last seconds may be missing.
 */
import { openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../base/durable-file.ts';

const FILE = 'heard-requests';
/** A request has its place in one of these rows, by its hash; a row takes so many. */
const ROWS = 8_192;
const ROW_ENTRIES = 8;
/** Until when it counts (ms, wall), and what tells it from others in its row. */
const UNTIL_BYTES = 8;
const ENTRY_BYTES = 16;
const ROW_BYTES = ROW_ENTRIES * ENTRY_BYTES;

export type Hearing = 'new' | 'heard' | 'full';

export class HeardRequests {
  private readonly table: Buffer;
  /** Null where the disk takes no file: then it is forgotten at the end of the process. */
  private readonly file: number | null;

  constructor(folder: string) {
    const path = join(folder, FILE);
    const known = readTable(path);
    this.table = known ?? Buffer.alloc(ROWS * ROW_BYTES);
    this.file = openTable(path, known === null ? this.table : null);
  }

  /**
   * Notes a request by the SHA-256 of what was signed, in hexadecimal digits. It counts if it is new; if its row is full it may be
   * signed anew, and has another place.
   */
  take(hash: string, untilMs: number, nowMs: number): Hearing {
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
    if (this.file !== null) writeSync(this.file, this.table, free, ENTRY_BYTES, free);
    return 'new';
  }
}

/** Null: there is none, or it is not whole. */
function readTable(path: string): Buffer | null {
  try {
    const bytes = readFileSync(path);
    return bytes.length === ROWS * ROW_BYTES ? bytes : null;
  } catch {
    return null;
  }
}

/** @param fresh to be written first, as a whole, so that there is room for all that comes */
function openTable(path: string, fresh: Buffer | null): number | null {
  try {
    if (fresh !== null) writeDurably(path, fresh, 0o600);
    return openSync(path, 'r+');
  } catch {
    return null;
  }
}
