import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { withLock } from './lock.ts';

type Content = string | Uint8Array;

/** Error codes of systems that cannot open or sync a folder: Windows, and some network and FUSE file systems. */
const NO_FOLDER_SYNC = new Set(['EPERM', 'EACCES', 'EISDIR', 'EBADF', 'EINVAL', 'ENOTSUP', 'ENOSYS']);

let written = 0;

/** Returns true if a write failed on a full disk, a disk quota or the file size limit. */
export function isFull(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EFBIG';
}

/** Replaces a file atomically and durably: writes a temporary file, syncs it, renames it and syncs the folder. */
export function writeDurably(path: string, content: Content, mode = 0o644): void {
  moveInPlace(path, content, mode, (aside) => renameSync(aside, path));
}

/** Returns a new name for a temporary file beside `path`. Another process may be writing the same file. */
export function asideOf(path: string): string {
  return `${path}.${process.pid}-${written++}.new`;
}

/** Like `writeDurably`, but does not block. The caller must sync the folder, which it can do once for many files. */
export async function replaceFile(path: string, bytes: Uint8Array, mode: number): Promise<void> {
  const aside = asideOf(path);
  try {
    const file = await open(aside, 'w', mode);
    try {
      for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(aside, path);
  } catch (error) {
    await rm(aside, { force: true });
    throw error;
  }
}

/** Like `writeDurably`, but returns false and changes nothing if the file exists. */
export function writeOnceDurably(path: string, content: string | Uint8Array, mode = 0o644): boolean {
  let isWritten = false;
  moveInPlace(path, content, mode, (aside) => {
    isWritten = moveIfAbsent(aside, path);
    rmSync(aside, { force: true });
  });
  return isWritten;
}

function moveIfAbsent(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
  }
  // Assume that the file system has no hard links. Use a lock, as exclusive creation would expose an empty file.
  return withLock(`${to}.lock`, () => {
    if (existsSync(to)) return false;
    renameSync(from, to);
    return true;
  });
}

function moveInPlace(path: string, content: Content, mode: number, move: (aside: string) => void): void {
  const aside = asideOf(path);
  try {
    writeSynced(aside, content, mode);
    move(aside);
  } catch (error) {
    rmSync(aside, { force: true });
    throw error;
  }
  syncFolder(dirname(path));
}

/** Creates a folder and its parents durably, one level at a time, because a recursive mkdir loops forever in /proc. */
export function makeFolderDurably(path: string, mode = 0o777): void {
  const isFolder = (): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (isFolder()) return;
  const parent = dirname(resolve(path));
  if (!existsSync(parent)) makeFolderDurably(parent, mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another process may have created the folder first.
    if (!isFolder()) throw error;
  }
  syncFolder(parent);
}

/** Flushes the entries of a folder to disk. It does nothing on systems that cannot do that; real I/O errors are thrown. */
export function syncFolder(path: string): void {
  try {
    const folder = openSync(path, 'r');
    try {
      fsyncSync(folder);
    } finally {
      closeSync(folder);
    }
  } catch (error) {
    if (!NO_FOLDER_SYNC.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

/** Like `syncFolder`, but does not block. */
export async function syncFolderLater(path: string): Promise<void> {
  try {
    const folder = await open(path, 'r');
    await folder.sync().finally(() => folder.close());
  } catch (error) {
    if (!NO_FOLDER_SYNC.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

export function syncFile(path: string): void {
  const file = openSync(path, 'r+');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Creates an empty file, or empties an existing one. It does not sync. */
export function createFile(path: string, mode: number): void {
  closeSync(openSync(path, 'w', mode));
}

export function removeFile(path: string): void {
  rmSync(path, { force: true });
}

/** Writes into an existing file, without a sync. It refuses to leave a gap, as it would after an earlier write failed. */
export function writeAt(path: string, position: number, bytes: Uint8Array): void {
  const file = openSync(path, 'r+');
  try {
    if (fstatSync(file).size < position) throw new Error(`${path} has fewer than ${position} bytes`);
    writeWhole(file, bytes, position);
  } finally {
    closeSync(file);
  }
}

/** Writes at `position`, or else at the file's current position. */
export function writeWhole(file: number, bytes: Uint8Array, position?: number): void {
  for (let at = 0; at < bytes.length;)
    at += writeSync(file, bytes, at, bytes.length - at, position === undefined ? null : position + at);
}

function writeSynced(path: string, content: Content, mode: number): void {
  const file = openSync(path, 'w', mode);
  try {
    writeWhole(file, typeof content === 'string' ? Buffer.from(content) : content);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
