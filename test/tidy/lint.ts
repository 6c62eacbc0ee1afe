/** Runs the linters and the formatter's check on tracked files only, so that a user's own files cannot fail them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT } from '../support/repository.ts';
import { isCode, isSource, listTrackedFiles } from './tracked-files.ts';

const files = listTrackedFiles();
const code = files.filter(isCode);
const cache = ['--cache', '--cache-location', '.cache/eslint', '--cache-strategy', 'content'];

for (const [program, ...words] of [
  ['oxlint', ...code],
  ['eslint', '--concurrency', '2', ...cache, ...code.filter(isSource)],
  ['oxfmt', '--check', ...files],
]) {
  const { status, error } = spawnSync(join(ROOT, 'node_modules/.bin', program), words, {
    cwd: ROOT,
    stdio: 'inherit',
  });
  if (error !== undefined) throw error;
  if (status !== 0) process.exitCode = 1;
}
