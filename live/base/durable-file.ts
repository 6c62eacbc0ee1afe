import {
  closeSync,
  existsSync,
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

/** A large file can be given in pieces, so that it need not be in memory. */
type Content = string | Uint8Array | Iterable<Uint8Array>;

/** Error codes of systems that cannot open or sync a folder: Windows, and some network and FUSE file systems. */
const NO_FOLDER_SYNC = new Set(['EPERM', 'EACCES', 'EISDIR', 'EBADF', 'EINVAL', 'ENOTSUP', 'ENOSYS']);

let written = 0;

/** Returns true if a write failed on a full disk, a disk quota or the file size limit. */
export function isFull(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EFBIG';
}

/** Replaces a file atomically and durably: writes a temporary file, syncs it, renames it and syncs the folder. */
export function writeDurably(
  path: string,
  content: Content,
  mode = 0o644,
  /** Called after the temporary file is synced and before it is renamed. */
  beforeMoved: (aside: string) => void = () => undefined,
): void {
  moveInPlace(path, content, mode, (aside) => {
    beforeMoved(aside);
    renameSync(aside, path);
  });
}

/** Like `writeDurably`, but does not block. The caller must sync the folder, which it can do once for many files. */
export async function replaceFile(path: string, bytes: Uint8Array, mode: number): Promise<void> {
  const aside = `${path}.${process.pid}-${written++}.new`;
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
  // Another process may be writing the same file.
  const aside = `${path}.${process.pid}-${written++}.new`;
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

function writeSynced(path: string, content: Content, mode: number): void {
  const file = openSync(path, 'w', mode);
  try {
    const source = typeof content === 'string' ? Buffer.from(content) : content;
    for (const bytes of source instanceof Uint8Array ? [source] : source)
      for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
