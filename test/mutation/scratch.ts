import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/repository.ts';

/** Creates a folder in the repository's `.cache/`, and removes it when the process exits. */
export function createScratch(): string {
  mkdirSync(join(ROOT, '.cache'), { recursive: true });
  const scratch = mkdtempSync(join(ROOT, '.cache', 'mutation-'));
  process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
  return scratch;
}
