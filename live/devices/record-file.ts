/** The blocking file operations of the record log (record-log.ts), which run on the disk thread. */
import { closeSync, existsSync, fsyncSync, openSync, renameSync, statSync, truncateSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  asideOf,
  createFile,
  removeFile,
  syncFile,
  syncFolder,
  writeAt,
  writeDurably,
  writeWhole,
} from '../base/durable-file.ts';
import { hashBytes } from '../base/identity.ts';
import { readIfThere } from './damaged-reads.ts';
import { HighWaterMark } from './high-water-mark.ts';
import { refillReserve, withReserve } from './reserve.ts';
import { LENGTH_FILE } from './stored-format.ts';

/** A damaged log is preserved under its own name, this suffix and a hash of its bytes. */
export const DAMAGED = '.damaged-';

/** What the node expects of the log's file. */
export interface LogFile {
  readonly path: string;
  readonly sizeBytes: number;
  /** The fingerprint of the file if this node wrote it, and otherwise ''. */
  readonly ownPrint: string;
  readonly folderPrint: string;
  /** On a full disk, the operation may free the reserve unless that has shrunk to this fraction. */
  readonly keptReserve: number;
}

/**
 * Appends a line, syncs it and raises the mark. If it throws, nothing has changed. It returns false if the line could not
 * be read again, e.g. because the file was truncated or deleted.
 * @param header replaces an older header. They differ in one byte, so that write is atomic and needs no free space.
 */
export function appendLine(file: LogFile, line: string, header: string | null): boolean {
  const { path, sizeBytes } = file;
  if (sizeOf(path) !== sizeBytes) return false;
  if (header !== null) {
    writeAt(path, 0, Buffer.from(header));
    syncFile(path);
  }
  usingReserve(file, () => {
    const opened = openSync(path, 'a');
    try {
      writeWhole(opened, Buffer.from(line, 'latin1'));
      fsyncSync(opened);
    } catch (error) {
      // Windows cannot truncate through a descriptor that was opened for appending.
      truncateSync(path, sizeBytes);
      throw error;
    } finally {
      closeSync(opened);
    }
  });
  markOf(path).raise(sizeBytes + line.length);
  return true;
}

/** Returns false if the file's size or its marker is wrong. It repairs the mark. */
export function checkLog({ path, sizeBytes, ownPrint }: LogFile): boolean {
  if (sizeOf(path) !== sizeBytes || readIfThere(markerPathOf(path))?.includes(ownPrint) !== true)
    return false;
  if (markOf(path).read() !== sizeBytes) markOf(path).raise(sizeBytes);
  return true;
}

/** Preserves a log that is damaged or that the node did not write, and returns the path of an empty draft. */
export function startRewrite(file: LogFile, damagedBytes: Uint8Array | null): string {
  const { path, ownPrint, folderPrint } = file;
  // A disk that was mounted over the folder has a log of its own.
  if (placeOf(dirname(path)) !== folderPrint)
    throw new Error(`${dirname(path)} was replaced or mounted after the node started; restart the node`);
  const isForeign =
    ownPrint !== '' && existsSync(path) && !ownPrint.startsWith(`${statSync(path, { bigint: true }).ino} `);
  const kept = damagedBytes ?? (isForeign ? readIfThere(path) : null);
  const draft = asideOf(path);
  usingReserve(file, () => {
    // Copied, not renamed: a crash must not leave the node without a log.
    if (kept !== null) writeDurably(`${path}${DAMAGED}${hashBytes(kept).slice(0, 8)}`, kept);
    createFile(draft, 0o644);
  });
  return draft;
}

export function writePiece(file: LogFile, draft: string, position: number, piece: string): void {
  usingReserve(file, () => writeAt(draft, position, Buffer.from(piece, 'latin1')));
}

/** Durably replaces the log with the draft, and returns its fingerprint. */
export function finishRewrite(file: LogFile, draft: string): string {
  const { path, ownPrint } = file;
  const mark = markOf(path);
  const sizeBytes = statSync(draft).size;
  // If the old file is truncated, it must still look so after a crash.
  const isShort = (sizeOf(path) ?? 0) < (mark.read() ?? 0);
  syncFile(draft);
  usingReserve(file, () => {
    if (!isShort) mark.lower(sizeBytes);
    // The marker lists both files, so either is recognised after a crash. Renaming keeps a file's fingerprint.
    writeDurably(markerPathOf(path), ownPrint + fingerprintOf(draft));
    renameSync(draft, path);
  });
  syncFolder(dirname(path));
  if (isShort) mark.lower(sizeBytes);
  mark.raise(sizeBytes);
  refillReserve(dirname(path));
  return fingerprintOf(path);
}

export function discardRewrite(draft: string): void {
  removeFile(draft);
  refillReserve(dirname(draft));
}

export function markOf(path: string): HighWaterMark {
  return new HighWaterMark(join(dirname(path), LENGTH_FILE));
}

export function markerPathOf(path: string): string {
  return `${path}.here`;
}

/** Returns a file's inode and creation time, which a copy does not share. */
export function fingerprintOf(path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  return `${ino} ${birthtimeNs}\n`;
}

export function placeOf(folder: string): string {
  const stats = statSync(folder, { bigint: true, throwIfNoEntry: false });
  return `${stats?.dev} ${stats?.ino}`;
}

function usingReserve({ path, keptReserve }: LogFile, act: () => void): void {
  withReserve(dirname(path), act, keptReserve);
}

function sizeOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.size;
}
