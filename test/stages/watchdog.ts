/** Ends a hung Mocha from outside. Mocha's own timeouts cannot interrupt a synchronous loop. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { killProcessTree } from './process-tree.ts';

const POLL_MS = 1_000;

/** Returns the name of a test or hook that has run for longer than the limit, from the files of `progress.ts`. */
export function findHang(folder: string, limitMs: number): string | undefined {
  const isOverdue = (path: string): boolean =>
    Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity) > limitMs;
  const paths = readdirSync(folder).map((name) => join(folder, name));
  if (paths.length === 0) return isOverdue(folder) ? 'the loading of a test file' : undefined;
  const overdue = paths.find(isOverdue);
  return overdue === undefined ? undefined : readFileSync(overdue, 'utf8');
}

/** Waits until Mocha exits. If it hangs, kills it and its descendants, and returns the name of the hung test. */
export async function watch(
  mocha: ChildProcess,
  folder: string,
  limitMs: number,
): Promise<string | undefined> {
  let hung: string | undefined;
  const timer = setInterval(() => {
    hung ??= findHang(folder, limitMs);
    if (hung !== undefined) killProcessTree(mocha.pid!);
  }, POLL_MS);
  await once(mocha, 'exit').finally(() => clearInterval(timer));
  return hung;
}
