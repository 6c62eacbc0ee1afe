/** A live node's append-only record log. Each line is an atomic batch of writes with a checksum. */
import {
  closeSync,
  createReadStream,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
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
import { RecordCompactor } from './compact-records.ts';
import { readIfThere } from './damaged-reads.ts';
import { HighWaterMark } from './high-water-mark.ts';
import {
  checkLogHeader,
  LENGTH_FILE,
  listChunkFiles,
  LOG_HEADER,
  RECORDS_FILE,
  STORED_FORMAT,
  UnknownFormat,
} from './stored-format.ts';
import { hasMarksAndSpares } from '../../migrations/nodes/folders.ts';

const HEADER = `${LOG_HEADER}${STORED_FORMAT}`;
/** Headers of older formats whose lines need no conversion. */
const OLDER_HEADERS = Array.from({ length: STORED_FORMAT - 1 }, (_, i) => `${LOG_HEADER}${i + 1}`);
/** A damaged log is preserved under its own name, this suffix and a hash of its bytes. */
const DAMAGED = '.damaged-';
/** Length of the SHA-256 prefix that starts each line. */
const CHECK_DIGITS = 16;
const NEWLINE = 0x0a;
/** Matches before each checksum. A payload has no spaces. */
const LINE_START = /(?=[0-9a-f]{16} )/;
/** The log is compacted once it exceeds both this size and four times the size of its live records. */
const MIN_COMPACT_BYTES = 64 * 1024;
/** It is also compacted once superseded records take this much, because a start and a backup read it into memory. */
const MAX_SUPERSEDED_BYTES = 200_000_000;
const PIECE_BYTES = 1 << 16;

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
 * Each batch is synced before `append` returns, and a high-water mark then stores the log's length. A torn line beyond
 * that length was never acknowledged, and is ignored. Any other damage is a `loss`: every intact line still applies, but a
 * lost line may have replaced its records. A damaged file is copied before it is replaced.
 *
 * A marker file identifies the log by inode and creation time. This detects a restored backup, whose records may be
 * older than what the node has since told others. Overwriting the log in place is not detected.
 */
export class RecordLog {
  readonly records = new Map<string, Held>();
  /** Why the file lacked acknowledged records when it was read, or null. */
  readonly loss: string | null;
  /** True if the file is a restored backup, or the whole folder is a copy. */
  readonly isPutBack: boolean;
  /** True if the folder has the marker of some log, which a copy includes and a backup does not. */
  readonly hasMarker: boolean;
  /** True if the file still contains usage records. Compaction drops them, so `onUsage` must have saved them. */
  hasUsage = false;
  /** The offset after the last intact line that the constructor read, or 0 if the header is damaged. */
  intactBytes = 0;
  private readonly onUsage: ReadOptions['onUsage'];
  private readonly path: string;
  private readonly encoder: Encoder;
  private readonly compactor = new RecordCompactor((key) => this.records.get(key)?.record);
  private sizeBytes = 0;
  private neededBytes = 0;
  /** The CRC-32 of the bytes that the file should have. */
  private sum = 0;
  /** The part of the file that `verify` has read. A rewrite replaces this object. */
  private verified = { sizeBytes: 0, sum: 0 };
  private readonly mark: HighWaterMark;
  /** The fingerprint of the current file, if this node wrote it. */
  private ownPrint = '';
  private readonly folderPrint: string;
  /** False if the file must be rewritten before the next append. */
  private isSound: boolean;
  hasOlderHeader = false;
  /** The contents of a damaged file, until they have been preserved. */
  private damagedBytes: Buffer | null = null;

  /** Writes nothing. Throws if the file cannot be read, and UnknownFormat if a later release wrote it. */
  constructor(path: string, ids: Ids, { bytes: given, isSnapshot = false, onUsage }: ReadOptions = {}) {
    this.path = path;
    this.onUsage = onUsage;
    this.encoder = new Encoder(ids);
    this.mark = new HighWaterMark(join(dirname(path), LENGTH_FILE));
    this.folderPrint = isSnapshot ? '' : placeOf(dirname(path));
    const markBefore = isSnapshot ? null : this.mark.read();
    const bytes = given === undefined ? readIfThere(path) : given;
    // A running node may append or compact while another process reads its log.
    const acknowledged = markBefore && Math.min(markBefore, this.mark.read() ?? 0);
    this.hasMarker = existsSync(markerPathOf(path));
    this.isPutBack =
      isSnapshot ||
      (bytes !== null && readIfThere(markerPathOf(path))?.includes(fingerprintOf(path)) !== true);
    if (bytes !== null && !this.isPutBack) this.ownPrint = fingerprintOf(path);
    if (bytes !== null) this.loss = this.readLines(bytes, acknowledged, ids);
    else this.loss = hasExisted(path, acknowledged) ? `${RECORDS_FILE} is missing` : null;
    if (this.loss !== null) this.damagedBytes = bytes ?? Buffer.alloc(0);
    this.isSound = this.intactBytes === bytes?.length && !this.isDamaged;
  }

  /** Whether the file is damaged and has not been preserved and replaced yet. */
  get isDamaged(): boolean {
    return this.damagedBytes !== null;
  }

  /** Accepts a copied log as the node's own, from the next time that it is read. */
  acceptPlace(): void {
    writeDurably(markerPathOf(this.path), fingerprintOf(this.path));
  }

  /** Drops the records that are unsafe to use after a restore from backup, and applies the writes. Throws file system errors. */
  forgetStale(writes: readonly DiskWrite[] = []): void {
    if (writes.length > 0) this.take(writes, this.lineOf(writes).length);
    for (const [key, { record }] of this.records) if (!outlivesBackup(record)) this.hold(key, null);
    this.rewrite();
  }

  /** If this throws a file system error, nothing has changed. */
  append(writes: readonly DiskWrite[]): void {
    const mostBytes = Math.min(4 * this.neededBytes, this.neededBytes + MAX_SUPERSEDED_BYTES);
    if (!this.isInPlace() || this.sizeBytes > Math.max(MIN_COMPACT_BYTES, mostBytes)) this.rewrite();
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
    this.sum = crc32(line, this.sum);
    this.mark.raise(this.sizeBytes);
    this.take(writes, line.length);
  }

  /** Reads the file back, or the part that no earlier call has read. Returns false if it needs a `rewrite`. */
  async verify(part: 'all' | 'new'): Promise<boolean> {
    const { path, verified, sizeBytes, sum } = this;
    const start = part === 'all' ? 0 : verified.sizeBytes;
    let found = part === 'all' ? 0 : verified.sum;
    try {
      if (!this.isInPlace() || readIfThere(markerPathOf(path))?.includes(this.ownPrint) !== true)
        return false;
      if (start < sizeBytes)
        for await (const piece of createReadStream(path, {
          start,
          end: sizeBytes - 1,
          highWaterMark: 1 << 18,
        }))
          found = crc32(piece as Buffer, found);
      if (this.verified !== verified) return this.verify('all');
      if (found !== sum) return false;
      if (this.mark.read() !== this.sizeBytes) this.mark.raise(this.sizeBytes);
    } catch {
      return false;
    }
    Object.assign(verified, { sizeBytes, sum });
    return true;
  }

  /** Makes the next rewrite keep a copy of the file, as it does for a damaged one. */
  preserve(): void {
    this.damagedBytes ??= readIfThere(this.path) ?? Buffer.alloc(0);
  }

  /** Returns false if a line appended now could not be read again, e.g. because the file was truncated or deleted. */
  private isInPlace(): boolean {
    return this.isSound && statSync(this.path, { throwIfNoEntry: false })?.size === this.sizeBytes;
  }

  /** Returns the loss. It decodes one line at a time, because the file may exceed the maximum length of a string. */
  private readLines(bytes: Buffer, marked: number | null, ids: Ids): string | null {
    const start = bytes.toString('latin1', 0, 2 * HEADER.length);
    checkLogHeader(this.path, start);
    this.sizeBytes = bytes.length;
    const olderFormat = 1 + OLDER_HEADERS.findIndex((header) => start.startsWith(`${header}\n`));
    this.hasOlderHeader = olderFormat > 0;
    const hasHeader = start.startsWith(`${HEADER}\n`) || this.hasOlderHeader;
    // The first append upgrades an older header.
    this.sum = crc32(bytes.subarray(HEADER.length), crc32(HEADER));
    const acknowledged = this.hasOlderHeader && !hasMarksAndSpares(olderFormat) ? null : marked;
    this.intactBytes = hasHeader ? HEADER.length + 1 : 0;
    let damagedAt = hasHeader ? Infinity : 0;
    for (let number = hasHeader ? 2 : 1, at = this.intactBytes, end; at < bytes.length; number++, at = end) {
      end = bytes.indexOf(NEWLINE, at) + 1 || bytes.length;
      const isEnded = bytes[end - 1] === NEWLINE;
      if (!isEnded && at >= (acknowledged ?? 0)) break;
      const line = bytes.toString('latin1', at, isEnded ? end - 1 : end);
      if (isEnded && this.read(line, number, ids)) this.intactBytes = end;
      else {
        damagedAt = Math.min(damagedAt, at);
        // A damaged line end joins intact lines.
        for (const piece of line.split(LINE_START))
          if (!this.read(piece, number, ids)) this.read(piece.slice(0, -1), number, ids);
      }
    }
    // Even a torn line is preserved, because the mark may be behind after a power failure.
    if (damagedAt < Infinity) this.damagedBytes = bytes;
    if (acknowledged !== null && bytes.length < acknowledged)
      return `${RECORDS_FILE} has only ${bytes.length} of its ${acknowledged} bytes`;
    const isLoss = !hasHeader || damagedAt < Math.max(this.intactBytes, acknowledged ?? Infinity);
    return isLoss ? `${RECORDS_FILE} is damaged at byte ${damagedAt}` : null;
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
    this.take(batch.writes, line.length + 1, (record) => this.compactor.compact(record));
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

  private take(
    writes: readonly DiskWrite[],
    lineBytes: number,
    compact = (record: DiskRecord) => record,
  ): void {
    const sizeBytes = Math.ceil(lineBytes / writes.length);
    for (const { key, record } of writes) {
      if (isUsageKey(key)) {
        this.hasUsage = true;
        this.onUsage?.({ key, record });
      } else this.hold(key, record && { record: compact(record), sizeBytes });
    }
  }

  private hold(key: string, held: Held | null): void {
    this.neededBytes += (held?.sizeBytes ?? 0) - (this.records.get(key)?.sizeBytes ?? 0);
    if (held === null) this.records.delete(key);
    else this.records.set(key, held);
  }

  /** Compacts the log, leaving out superseded records. */
  rewrite(): void {
    assert(
      !this.hasUsage || this.onUsage !== undefined,
      'usage records are migrated before the log is compacted',
    );
    // A disk that was mounted over the folder has a log of its own.
    if (placeOf(dirname(this.path)) !== this.folderPrint)
      throw new Error(
        `${dirname(this.path)} was replaced or mounted after the node started; restart the node`,
      );
    if (
      this.ownPrint !== '' &&
      existsSync(this.path) &&
      !this.ownPrint.startsWith(`${statSync(this.path, { bigint: true }).ino} `)
    )
      this.preserve();
    if (this.damagedBytes !== null) {
      const bytes = this.damagedBytes;
      // Copied, not renamed: a crash must not leave the node without a log.
      writeDurably(`${this.path}${DAMAGED}${hashBytes(bytes).slice(0, 8)}`, bytes);
      this.damagedBytes = null;
    }
    const contents = { length: 0, sum: 0 };
    // If the old file is truncated, it must still look so after a crash.
    const isShort = (statSync(this.path, { throwIfNoEntry: false })?.size ?? 0) < (this.mark.read() ?? 0);
    writeDurably(this.path, this.piecesOf(contents), undefined, (aside) => {
      if (!isShort) this.mark.lower(contents.length);
      // The marker lists both files, so either is recognised after a crash. Renaming keeps a file's fingerprint.
      writeDurably(markerPathOf(this.path), this.ownPrint + fingerprintOf(aside));
    });
    this.ownPrint = fingerprintOf(this.path);
    this.sum = contents.sum;
    this.verified = { sizeBytes: 0, sum: 0 };
    this.hasOlderHeader = false;
    this.hasUsage = false;
    this.sizeBytes = contents.length;
    this.isSound = true;
    if (isShort) this.mark.lower(contents.length);
    this.mark.raise(contents.length);
  }

  /** Yields a compacted log in pieces, and adds up their length and CRC-32 in `total`. */
  private *piecesOf(total: { length: number; sum: number }): Generator<Buffer> {
    let text = `${HEADER}\n`;
    const flush = (): Buffer => {
      const piece = Buffer.from(text, 'latin1');
      total.length += piece.length;
      total.sum = crc32(piece, total.sum);
      text = '';
      return piece;
    };
    for (const [key, { record }] of this.records) {
      if (text.length >= PIECE_BYTES) yield flush();
      const line = this.lineOf([{ key, record }]);
      this.hold(key, { record, sizeBytes: line.length });
      text += line;
    }
    yield flush();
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

const POD_KEYS = new RegExp(`${podKey('')}[0-9a-f]{64}`, 'g');
/** The matches overlap, because a byte beside a hash may also be a hex digit. */
const HASHES = /(?=([0-9a-f]{64}))/g;

/** Returns the blob hashes that damaged logs mention with these pods. It scans raw bytes, as lines may not decode. */
export function findContentsInDamagedLogs(
  folder: string,
  pods: readonly string[],
  hashes: readonly string[],
): string[] {
  const wanted = new Set(pods.map(podKey));
  const mentioned = new Set<string>();
  for (const path of listDamagedLogs(folder)) {
    const file = readFileSync(path);
    for (let at = 0, end; at < file.length; at = end) {
      end = file.indexOf(NEWLINE, at) + 1 || file.length;
      const bytes = Buffer.from(file.toString('latin1', at + CHECK_DIGITS + 1, end), 'base64').toString(
        'latin1',
      );
      if (bytes.match(POD_KEYS)?.some((key) => wanted.has(key)))
        for (const [, hash] of bytes.matchAll(HASHES)) mentioned.add(hash!);
    }
  }
  return hashes.filter((hash) => mentioned.has(hash));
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

function placeOf(folder: string): string {
  const stats = statSync(folder, { bigint: true, throwIfNoEntry: false });
  return `${stats?.dev} ${stats?.ino}`;
}

/** Distinguishes a deleted log from that of a new node, whose mark is 0 until its first log is in place. */
function hasExisted(path: string, acknowledged: number | null): boolean {
  const wasMarked = acknowledged === null ? existsSync(markerPathOf(path)) : acknowledged > 0;
  return wasMarked || listChunkFiles(dirname(path)).size > 0;
}

function writeWhole(file: number, text: string): void {
  const bytes = Buffer.from(text, 'latin1');
  for (let written = 0; written < bytes.length;) written += writeSync(file, bytes, written);
}
