/** A live node's append-only record log. Each line is an atomic batch of writes with a checksum. */
import { createReadStream, existsSync, readdirSync, readFileSync } from 'node:fs';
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
import { Serial } from '../base/serial.ts';
import { RecordCompactor } from './compact-records.ts';
import { readIfThere } from './damaged-reads.ts';
import { onDiskThread } from './disk-thread.ts';
import { DAMAGED, fingerprintOf, markerPathOf, markOf, placeOf, type LogFile } from './record-file.ts';
import {
  checkLogHeader,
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

/** The fraction of the reserve (reserve.ts) that a write must leave on a full disk. */
export const KEPT_RESERVE = { none: 0, half: 0.5, all: 1 } as const;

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
 * Each batch is synced before `append` resolves, and a high-water mark then stores the log's length. A torn line beyond
 * that length was never acknowledged, and is ignored. Any other damage is a `loss`: every intact line still applies, but a
 * lost line may have replaced its records. A damaged file is copied before it is replaced.
 *
 * A marker file identifies the log by inode and creation time. This detects a restored backup, whose records may be
 * older than what the node has since told others. Overwriting the log in place is not detected.
 *
 * Changes run one at a time, on the disk thread. `records` shows a batch only once it is durable.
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
  private readonly changes = new Serial();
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
    this.folderPrint = isSnapshot ? '' : placeOf(dirname(path));
    const markBefore = isSnapshot ? null : markOf(path).read();
    const bytes = given === undefined ? readIfThere(path) : given;
    // A running node may append or compact while another process reads its log.
    const acknowledged = markBefore && Math.min(markBefore, markOf(path).read() ?? 0);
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

  /** Drops the records that are unsafe to use after a restore from backup, and applies the writes. Rejects with file system errors. */
  forgetStale(writes: readonly DiskWrite[] = []): Promise<void> {
    return this.changes.run(() => {
      if (writes.length > 0) this.take(writes, this.lineOf(writes).length);
      for (const [key, { record }] of this.records) if (!outlivesBackup(record)) this.hold(key, null);
      return this.replaceFile(KEPT_RESERVE.none);
    });
  }

  /** Resolves to the records that the writes have replaced. If it rejects with a file system error, nothing has changed. */
  append(
    writes: readonly DiskWrite[],
    keptReserve: number = KEPT_RESERVE.all,
  ): Promise<(DiskRecord | null)[]> {
    const line = this.lineOf(writes);
    const tryToAppend = (): Promise<boolean> =>
      onDiskThread('appendLine', this.describeFile(keptReserve), line, this.hasOlderHeader ? HEADER : null);
    return this.changes.run(async () => {
      const mostBytes = Math.min(4 * this.neededBytes, this.neededBytes + MAX_SUPERSEDED_BYTES);
      const isFit = this.isSound && this.sizeBytes <= Math.max(MIN_COMPACT_BYTES, mostBytes);
      if (!isFit || !(await tryToAppend())) {
        // A rewrite usually frees more than it takes, so it may borrow the whole reserve or none.
        await this.replaceFile(keptReserve === KEPT_RESERVE.all ? keptReserve : KEPT_RESERVE.none);
        if (!(await tryToAppend())) throw new Error(`${this.path} was changed by another program`);
      }
      this.hasOlderHeader = false;
      this.sizeBytes += line.length;
      this.sum = crc32(line, this.sum);
      return this.take(writes, line.length);
    });
  }

  /** Compacts the log, leaving out superseded records. */
  rewrite(): Promise<void> {
    return this.changes.run(() => this.replaceFile(KEPT_RESERVE.none));
  }

  /** Reads the file back, or the part that no earlier call has read. Returns false if it needs a `rewrite`. */
  async verify(part: 'all' | 'new'): Promise<boolean> {
    const expected = await this.changes.run(async () => {
      const { verified, sizeBytes, sum } = this;
      const file = this.describeFile(KEPT_RESERVE.all);
      const isInPlace = this.isSound && (await onDiskThread('checkLog', file).catch(() => false));
      return isInPlace ? { verified, sizeBytes, sum } : null;
    });
    if (expected === null) return false;
    const { verified, sizeBytes, sum } = expected;
    const known = part === 'all' ? { sizeBytes: 0, sum: 0 } : { ...verified };
    const found = await extendSum(this.path, known.sum, known.sizeBytes, sizeBytes).catch(() => null);
    // A rewrite may have replaced the file during the read.
    if (await this.changes.run(() => this.verified !== verified)) return this.verify('all');
    if (found !== sum) return false;
    Object.assign(verified, { sizeBytes, sum });
    return true;
  }

  /** Makes the next rewrite keep a copy of the file, as it does for a damaged one. */
  preserve(): void {
    this.damagedBytes ??= readIfThere(this.path) ?? Buffer.alloc(0);
  }

  private describeFile(keptReserve: number): LogFile {
    const { path, sizeBytes, ownPrint, folderPrint } = this;
    return { path, sizeBytes, ownPrint, folderPrint, keptReserve };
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

  /** Applies the writes in memory, and returns the records that they replace. */
  private take(
    writes: readonly DiskWrite[],
    lineBytes: number,
    compact = (record: DiskRecord) => record,
  ): (DiskRecord | null)[] {
    const sizeBytes = Math.ceil(lineBytes / writes.length);
    return writes.map(({ key, record }) => {
      const replaced = this.records.get(key)?.record ?? null;
      if (isUsageKey(key)) {
        this.hasUsage = true;
        this.onUsage?.({ key, record });
      } else this.hold(key, record && { record: compact(record), sizeBytes });
      return replaced;
    });
  }

  private hold(key: string, held: Held | null): void {
    this.neededBytes += (held?.sizeBytes ?? 0) - (this.records.get(key)?.sizeBytes ?? 0);
    if (held === null) this.records.delete(key);
    else this.records.set(key, held);
  }

  /** Encodes the records piece by piece, so that neither the event loop nor other users of the disk wait for all of them. */
  private async replaceFile(keptReserve: number): Promise<void> {
    assert(
      !this.hasUsage || this.onUsage !== undefined,
      'usage records are migrated before the log is compacted',
    );
    const file = this.describeFile(keptReserve);
    const draft = await onDiskThread('startRewrite', file, this.damagedBytes);
    this.damagedBytes = null;
    let sizeBytes = 0;
    let sum = 0;
    try {
      for (const piece of this.compactedPieces()) {
        await onDiskThread('writePiece', file, draft, sizeBytes, piece);
        sizeBytes += piece.length;
        sum = crc32(piece, sum);
      }
      this.ownPrint = await onDiskThread('finishRewrite', file, draft);
    } catch (error) {
      await onDiskThread('discardRewrite', draft);
      throw error;
    }
    this.sum = sum;
    this.verified = { sizeBytes: 0, sum: 0 };
    this.hasOlderHeader = false;
    this.hasUsage = false;
    this.sizeBytes = sizeBytes;
    this.isSound = true;
  }

  private *compactedPieces(): Generator<string> {
    let piece = `${HEADER}\n`;
    for (const [key, { record }] of this.records) {
      if (piece.length >= PIECE_BYTES) {
        yield piece;
        piece = '';
      }
      const line = this.lineOf([{ key, record }]);
      this.hold(key, { record, sizeBytes: line.length });
      piece += line;
    }
    yield piece;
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

/** Distinguishes a deleted log from that of a new node, whose mark is 0 until its first log is in place. */
function hasExisted(path: string, acknowledged: number | null): boolean {
  const wasMarked = acknowledged === null ? existsSync(markerPathOf(path)) : acknowledged > 0;
  return wasMarked || listChunkFiles(dirname(path)).size > 0;
}

/** Continues a CRC-32 with a file's bytes from `start` until before `end`. */
async function extendSum(path: string, sum: number, start: number, end: number): Promise<number> {
  let extended = sum;
  if (start < end)
    for await (const piece of createReadStream(path, { start, end: end - 1, highWaterMark: 1 << 18 }))
      extended = crc32(piece as Buffer, extended);
  return extended;
}
