/** Reads files that may be missing or have bad sectors. */
import { closeSync, fstatSync, openSync, readFileSync, readSync } from 'node:fs';

const SECTOR_BYTES = 4_096;

/** Returns null if the file is missing. Unreadable sectors are returned as zeros. */
export function readIfThere(path: string): Buffer | null {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return null;
    if (code !== 'EIO') throw error;
  }
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.alloc(fstatSync(file).size);
    for (let at = 0; at < bytes.length; at += SECTOR_BYTES) readAt(file, at, SECTOR_BYTES).copy(bytes, at);
    return bytes;
  } finally {
    closeSync(file);
  }
}

/** Returns `length` bytes, with zeros in place of those that are unreadable or beyond the end. */
export function readAt(file: number, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  try {
    readSync(file, bytes, 0, length, position);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
  }
  return bytes;
}
