import { closeSync, constants, fstatSync, openSync, readFileSync, readSync } from 'node:fs';
import type { Problem } from './problem-report.ts';
import { problemOfFile, isResolved } from './source.ts';
import { decodeText, SAVE_AS_UTF8 } from './text-encoding.ts';

/** Size limit for YAML files. Resolved scenarios are generated and may be larger. */
export const MAX_FILE_BYTES = 1 << 20;

const EXPECTED = 'a YAML scenario';

export function readText(path: string): { text: string } | { problem: Problem } {
  const wrong = (found: string, expected = EXPECTED): { problem: Problem } => ({
    problem: problemOfFile(path, found, expected),
  });
  let file: number;
  try {
    // Open without blocking, because a pipe that has no writer would hang the process.
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return wrong('there is no such file');
    if (code === 'EACCES') return wrong('permission to read this file was denied');
    return wrong(`this file cannot be opened (${code})`);
  }
  try {
    const stat = fstatSync(file);
    if (stat.isDirectory()) return wrong('this is a directory');
    if (!stat.isFile()) return wrong('this is not a file');
    if (stat.size > MAX_FILE_BYTES && !isResolved(beginningOf(file)))
      return wrong(`this file has ${stat.size} bytes`, 'at most 1 MiB');
    const decoded = decodeText(readFileSync(file));
    if ('text' in decoded) return decoded;
    const { error, line } = decoded;
    return wrong(error, line === 0 ? `${EXPECTED} in UTF-8` : `UTF-8: ${SAVE_AS_UTF8}`);
  } finally {
    closeSync(file);
  }
}

/** Returns the first characters of a file in either UTF-8 or UTF-16. */
function beginningOf(file: number): string {
  const bytes = Buffer.alloc(128);
  readSync(file, bytes, 0, bytes.length, 0);
  return bytes
    .toString('latin1')
    .replace(/^(\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, '')
    .replaceAll('\0', '');
}
