/** Files that `watershed pod` is given or asked for; what is wrong with one is said in a line. */
import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { writeDurably } from '../../live/base/durable-file.ts';
import { decodeText, SAVE_AS_UTF8 } from '../../sim/scenario/text-encoding.ts';
import { Misused } from './usage.ts';

const WHY: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file or folder',
  ENOTDIR: 'part of the path is a file, not a folder',
  EISDIR: 'it is a folder, and a file is expected',
  EEXIST: 'it is there already, and no folder',
  EACCES: 'you may not open it',
  EPERM: 'you may not open it',
  EROFS: 'the disk is read-only',
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk is full: your share of it is used up',
  EFBIG: 'a file may not be as large there',
};

export function readInput(file: string): Buffer {
  return telling(file, () => readFileSync(file));
}

/** JSON in whatever encoding a file is marked with. Throws Misused. */
export function readJsonInput(file: string): unknown {
  const decoded = decodeText(readInput(file));
  if ('fault' in decoded) throw new Misused(`${file}: ${decoded.fault}: ${SAVE_AS_UTF8}`);
  try {
    return JSON.parse(decoded.text);
  } catch (error) {
    throw new Misused(`${file} is no JSON: ${(error as Error).message}`);
  }
}

/** Throws Misused if there is a file already that is not to be replaced: before anybody is asked for what goes there. */
export function checkOutput(file: string, isForced = false): void {
  const there = telling(file, () => statSync(file, { throwIfNoEntry: false }));
  if (there?.isFile() === true && !isForced)
    throw new Misused(`${file}: there is such a file; --force replaces it`);
  if (there?.isDirectory() === true) throw new Misused(`${file}: ${WHY['EISDIR']}`);
}

/** What lies there already is replaced once the new bytes are on the disk beside it, and stays if they find no room. */
export function writeOutput(file: string, bytes: Uint8Array, isForced = false, mode = 0o666): void {
  checkOutput(file, isForced);
  telling(file, () => {
    const there = statSync(file, { throwIfNoEntry: false });
    if (there === undefined) writeDurably(file, bytes, mode);
    // A link goes on pointing to what it did.
    else if (there.isFile()) writeDurably(realpathSync(file), bytes, there.mode & 0o777);
    // A pipe or a device has nothing that could be lost.
    else writeFileSync(file, bytes);
  });
}

/** What the file system says of a file, in words; null if it is not the file system that says it. */
export function describeFileFault(error: unknown): string | null {
  const { syscall, code = '', path } = error as NodeJS.ErrnoException;
  if (syscall === undefined || path === undefined) return null;
  return `${path}: ${WHY[code] ?? (error as Error).message}`;
}

function telling<T>(file: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    throw new Misused(`${file}: ${WHY[code] ?? (error as Error).message}`);
  }
}
