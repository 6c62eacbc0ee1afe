/** A live node's append-only record log. Each line is an atomic batch of writes with a checksum. */
import {
  closeSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { isUsageKey } from '../../core/economy/usage/tables.ts';
import { assert } from '../../core/kernel/assert.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { decodeDocument } from '../../core/kernel/document-codec.ts';
import { Encoder } from '../../core/node/codec.ts';
import { list, optional, record as recordShape } from '../../core/kernel/shape.ts';
import {
  diskKey,
  diskRecordShape,
  outlivesBackup,
  type DiskRecord,
  type DiskWrite,
} from '../../core/schema/disk-records.ts';
import { podKey } from '../../core/schema/pod-records.ts';
import { VERSION } from '../../core/node/version.ts';
import { writeDurably } from '../base/durable-file.ts';
import { hashBytes } from '../base/identity.ts';
import { checkLogHeader, LOG_HEADER, RECORDS_FILE, STORED_FORMAT, UnknownFormat } from './stored-format.ts';

const HEADER = `${LOG_HEADER}${STORED_FORMAT}`;
/** Headers of older formats whose lines need no conversion. */
const OLDER_HEADERS = [1, 2, 3, 4, 5].map((format) => `${LOG_HEADER}${format}`);
/** A damaged log is preserved under its own name, this suffix and a hash of its bytes. */
const DAMAGED = '.damaged-';
/** Length of the SHA-256 prefix that starts each line. */
const CHECK_DIGITS = 16;
const NEWLINE = 0x0a;
/** The log is compacted once it exceeds both this size and four times the size of its live records. */
const MIN_COMPACT_BYTES = 64 * 1024;

/** Several STOREs may share a line. With a line each, a power failure could garble one that is not the last. */
export const MAX_LINE_WRITES = 1_024;
const lineShape = recordShape({
  writes: list(recordShape({ key: diskKey, record: optional(diskRecordShape) }), MAX_LINE_WRITES),
});

interface Held {
  readonly record: DiskRecord;
  /** The record's share of the line that wrote it. */
  readonly sizeBytes: number;
}

interface ReadOptions {
  /** The file's contents, if the caller has already read them. */
  readonly bytes?: Buffer | null;
  /** True if `bytes` come from a backup, so that `path` only names them and need not exist. */
  readonly isSnapshot?: boolean;
  /** Receives each write of a usage record in a log of an older format. `records` omits them. */
  readonly onUsage?: (write: DiskWrite) => void;
}

/**
 * Each batch is synced before `append` returns. A truncated last line was never acknowledged, and is ignored. Any other
 * damaged line may have replaced earlier records, so those are `corrupt` until rewritten. A damaged file is copied
 * before it is replaced.
 *
 * A marker file identifies the log by inode and creation time. This detects a restored backup, whose records may be
 * older than what the node has since told others. Overwriting the log in place is not detected.
 */
export class RecordLog {
  readonly records = new Map<string, Held>();
  readonly corrupt = new Set<string>();
  /** True if the file is a restored backup, or the whole folder is a copy. */
  readonly isPutBack: boolean;
  /** True if the file still contains usage records. Compaction drops them, so `onUsage` must have saved them. */
  hasUsage = false;
  /** The offset after the last intact line that the constructor read, or 0 if the header is damaged. */
  intactBytes = 0;
  private readonly onUsage: ReadOptions['onUsage'];
  private readonly path: string;
  private readonly encoder: Encoder;
  private sizeBytes = 0;
  private neededBytes = 0;
  /** True if this node wrote the current file. */
  private isOwn: boolean;
  /** False if the file must be rewritten before the next append. */
  private isSound = true;
  private hasOlderHeader = false;
  /** The contents of a damaged file, until they have been preserved. */
  private damagedBytes: Buffer | null = null;

  /** Writes nothing. Throws if the file cannot be read, and UnknownFormat if a later release wrote it. */
  constructor(
    path: string,
    ids: Ids,
    { bytes = readIfThere(path), isSnapshot = false, onUsage }: ReadOptions = {},
  ) {
    this.path = path;
    this.onUsage = onUsage;
    this.encoder = new Encoder(ids);
    this.isPutBack =
      isSnapshot ||
      (bytes !== null && readIfThere(markerPathOf(path))?.includes(fingerprintOf(path)) !== true);
    this.isOwn = bytes !== null && !this.isPutBack;
    if (bytes === null) this.isSound = false;
    else this.readLines(bytes, ids);
  }

  /** Whether the file is damaged and has not been preserved and replaced yet. */
  get isDamaged(): boolean {
    return this.damagedBytes !== null;
  }

  /** Drops the records that are unsafe to use after a restore from backup. Throws file system errors. */
  forgetStale(): void {
    for (const [key, { record }] of this.records) if (!outlivesBackup(record)) this.hold(key, null);
    this.rewrite();
  }

  /** If this throws a file system error, nothing has changed. */
  append(writes: readonly DiskWrite[]): void {
    if (!this.isSound || this.sizeBytes > Math.max(MIN_COMPACT_BYTES, 4 * this.neededBytes)) this.rewrite();
    if (this.hasOlderHeader) this.upgradeHeader();
    const line = this.lineOf(writes);
    const file = openSync(this.path, 'a');
    try {
      writeWhole(file, line);
      fsyncSync(file);
    } catch (error) {
      // Windows cannot truncate through a descriptor that was opened for appending.
      truncateSync(this.path, this.sizeBytes);
      throw error;
    } finally {
      closeSync(file);
    }
    this.sizeBytes += line.length;
    this.take(writes, line.length);
  }

  /** Decodes one line at a time, because the file may exceed the maximum length of a string. */
  private readLines(bytes: Buffer, ids: Ids): void {
    const start = bytes.toString('latin1', 0, 2 * HEADER.length);
    checkLogHeader(this.path, start);
    this.sizeBytes = bytes.length;
    this.hasOlderHeader = OLDER_HEADERS.some((header) => start.startsWith(`${header}\n`));
    if (!start.startsWith(`${HEADER}\n`) && !this.hasOlderHeader) return this.damage(bytes);
    let at = start.indexOf('\n') + 1;
    this.intactBytes = at;
    for (let number = 2, end; (end = bytes.indexOf(NEWLINE, at)) >= 0; number++, at = end + 1) {
      if (this.read(bytes.toString('latin1', at, end), number, ids)) this.intactBytes = end + 1;
      else if (end + 1 < bytes.length) this.damage(bytes);
      // A garbled last line is usually an unacknowledged write, but could be later corruption, so preserve the file.
      else [this.isSound, this.damagedBytes] = [false, bytes];
    }
    if (at < bytes.length) this.isSound = false;
  }

  /** Applies a line. Returns false if its checksum is wrong. */
  private read(line: string, lineNumber: number, ids: Ids): boolean {
    const payload = line.slice(CHECK_DIGITS + 1);
    if (line !== withChecksum(payload)) return false;
    const batch = decodeDocument(Buffer.from(payload, 'base64'), lineShape, ids);
    if (batch === null)
      throw new UnknownFormat(
        `${this.path}: line ${lineNumber} is intact, but Watershed ${VERSION} cannot decode it. ` +
          'Start the node with the release that wrote it. The file was not changed.',
      );
    this.take(batch.writes, line.length + 1);
    return true;
  }

  /** The headers differ in one byte, so this write is atomic and needs no free space. */
  private upgradeHeader(): void {
    const file = openSync(this.path, 'r+');
    try {
      writeWhole(file, HEADER);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    this.hasOlderHeader = false;
  }

  private take(writes: readonly DiskWrite[], lineBytes: number): void {
    const sizeBytes = Math.ceil(lineBytes / writes.length);
    for (const { key, record } of writes) {
      if (isUsageKey(key)) {
        this.hasUsage = true;
        this.onUsage?.({ key, record });
      } else this.hold(key, record && { record, sizeBytes });
    }
  }

  private hold(key: string, held: Held | null): void {
    this.corrupt.delete(key);
    this.neededBytes += (held?.sizeBytes ?? 0) - (this.records.get(key)?.sizeBytes ?? 0);
    if (held === null) this.records.delete(key);
    else this.records.set(key, held);
  }

  private damage(bytes: Buffer): void {
    this.damagedBytes = bytes;
    this.neededBytes = 0;
    this.isSound = false;
    for (const key of this.records.keys()) this.corrupt.add(key);
    // Report the damage even if no earlier record is affected.
    if (this.corrupt.size === 0) this.corrupt.add('unreadable');
    this.records.clear();
  }

  /** Compacts the log, leaving out superseded records. */
  rewrite(): void {
    assert(
      !this.hasUsage || this.onUsage !== undefined,
      'usage records are migrated before the log is compacted',
    );
    if (this.damagedBytes !== null) {
      const bytes = this.damagedBytes;
      // Copied, not renamed: a crash must not leave the node without a log.
      writeDurably(`${this.path}${DAMAGED}${hashBytes(bytes).slice(0, 8)}`, bytes);
      this.damagedBytes = null;
    }
    const lines = [...this.records].map(([key, { record }]) => this.lineOf([{ key, record }]));
    const contents = Buffer.concat([`${HEADER}\n`, ...lines].map((line) => Buffer.from(line, 'latin1')));
    writeDurably(this.path, contents, undefined, (aside) => {
      // The marker lists both files, so either is recognised after a crash. Renaming keeps a file's fingerprint.
      const current = this.isOwn ? fingerprintOf(this.path) : '';
      writeDurably(markerPathOf(this.path), current + fingerprintOf(aside));
    });
    [...this.records].forEach(([key, { record }], i) =>
      this.hold(key, { record, sizeBytes: lines[i]!.length }),
    );
    this.isOwn = true;
    this.hasOlderHeader = false;
    this.hasUsage = false;
    this.sizeBytes = contents.length;
    this.isSound = true;
  }

  lineOf(writes: readonly DiskWrite[]): string {
    const bytes = this.encoder.document(lineShape, { writes: writes as DiskWrite[] });
    return `${withChecksum(Buffer.from(bytes).toString('base64'))}\n`;
  }
}

/** Returns the paths of the damaged logs that are preserved in a node's folder. */
export function listDamagedLogs(folder: string): string[] {
  return readdirSync(folder)
    .filter((name) => name.startsWith(`${RECORDS_FILE}${DAMAGED}`))
    .map((name) => join(folder, name));
}

/** Returns the blob hashes that damaged logs mention with these pods. It scans raw bytes, as lines may not decode. */
export function findContentsInDamagedLogs(
  folder: string,
  pods: readonly string[],
  hashes: readonly string[],
): string[] {
  const lines: string[] = [];
  for (const path of listDamagedLogs(folder)) {
    const file = readFileSync(path);
    for (let at = 0, end; at < file.length; at = end) {
      end = file.indexOf(NEWLINE, at) + 1 || file.length;
      const bytes = Buffer.from(file.toString('latin1', at + CHECK_DIGITS + 1, end), 'base64').toString(
        'latin1',
      );
      if (pods.some((pod) => bytes.includes(podKey(pod)))) lines.push(bytes);
    }
  }
  return hashes.filter((hash) => lines.some((bytes) => bytes.includes(hash)));
}

function withChecksum(payload: string): string {
  return `${hashBytes(payload).slice(0, CHECK_DIGITS)} ${payload}`;
}

function markerPathOf(path: string): string {
  return `${path}.here`;
}

/** Returns a file's inode and creation time, which a copy does not share. */
function fingerprintOf(path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  return `${ino} ${birthtimeNs}\n`;
}

function readIfThere(path: string): Buffer | null {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

function writeWhole(file: number, text: string): void {
  const bytes = Buffer.from(text, 'latin1');
  for (let written = 0; written < bytes.length;) written += writeSync(file, bytes, written);
}
