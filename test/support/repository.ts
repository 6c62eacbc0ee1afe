import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Reads a text file. A relative path starts at the root of the repository. */
export function readSource(path: string): string {
  return readFileSync(resolve(ROOT, path), 'utf8');
}
