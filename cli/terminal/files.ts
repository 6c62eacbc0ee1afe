/** Reads and writes files named on the command line, and turns file system errors into one-line messages. */
import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { writeDurably } from '../../live/base/durable-file.ts';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { UsageError } from './usage.ts';

const FILE_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or folder',
  ENOTDIR: 'part of the path is a file, not a folder',
  EISDIR: 'expected a file, but this is a folder',
  EEXIST: 'it already exists and is not a folder',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the disk is read-only',
  ENOSPC: 'the disk is full',
  EDQUOT: 'your disk quota is used up',
  EFBIG: 'the file is too large for this file system',
};

export function readInput(file: string): Buffer {
  return withFileErrors(file, () => readFileSync(file));
}

/** Reads JSON, in the encoding given by the file's byte order mark. Throws UsageError. */
export function readJsonInput(file: string): unknown {
  const decoded = decodeText(readInput(file));
  if ('error' in decoded) throw new UsageError(`${file}: ${decoded.error}: ${SAVE_AS_UTF8}`);
  try {
    return JSON.parse(decoded.text);
  } catch (error) {
    throw new UsageError(`${file} is not valid JSON: ${(error as Error).message}`);
  }
}

/** Throws UsageError if the file exists and may not be overwritten. Call this before doing the work that produces the file. */
export function checkOutput(file: string, isForced = false): void {
  const there = withFileErrors(file, () => statSync(file, { throwIfNoEntry: false }));
  if (there?.isFile() === true && !isForced)
    throw new UsageError(`${file} already exists; use --force to overwrite it`);
  if (there?.isDirectory() === true) throw new UsageError(`${file}: ${FILE_ERRORS['EISDIR']}`);
}

/** Replaces the file atomically, so the old contents survive a failed write. */
export function writeOutput(file: string, bytes: Uint8Array, isForced = false, mode = 0o666): void {
  checkOutput(file, isForced);
  withFileErrors(file, () => {
    const there = statSync(file, { throwIfNoEntry: false });
    if (there === undefined) writeDurably(file, bytes, mode);
    // Write through a symbolic link instead of replacing it.
    else if (there.isFile()) writeDurably(realpathSync(file), bytes, there.mode & 0o777);
    // Pipes and devices have no contents to preserve.
    else writeFileSync(file, bytes);
  });
}

/** Returns a message for a file system error, or null for any other error. */
export function describeFileError(error: unknown): string | null {
  const { syscall, code = '', path } = error as NodeJS.ErrnoException;
  if (syscall === undefined || path === undefined) return null;
  return `${path}: ${FILE_ERRORS[code] ?? (error as Error).message}`;
}

function withFileErrors<T>(file: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    throw new UsageError(`${file}: ${FILE_ERRORS[code] ?? (error as Error).message}`);
  }
}
