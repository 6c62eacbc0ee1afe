import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../support/repository.ts';
import { watch } from './watchdog.ts';

export interface MochaRun {
  /** Mocha's options and files. */
  readonly words: readonly string[];
  /** The longest that one test or hook may take. */
  readonly hangMinutes: number;
  /** Replace Mocha's timeouts, so that only the limit against hangs applies. */
  readonly isUntimed?: boolean | undefined;
  readonly node?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** A file descriptor for all output. */
  readonly output?: number;
}

/** Runs Mocha under the watchdog, and returns whether it succeeded. */
export async function runMocha(run: MochaRun): Promise<boolean> {
  const { words, hangMinutes, isUntimed, node = process.execPath, env = process.env, output } = run;
  const folder = mkdtempSync(join(tmpdir(), 'watershed-progress-'));
  const options = ['--exit', '--forbid-only', '--require', './test/stages/progress.ts'];
  if (isUntimed) options.push('--require', './test/stages/no-timeouts.ts');
  const mocha = spawn(node, ['node_modules/mocha/bin/mocha.js', ...options, ...words], {
    cwd: ROOT,
    env: { ...env, TEST_PROGRESS_FOLDER: folder },
    stdio: output === undefined ? 'inherit' : ['ignore', output, output],
  });
  const hung = await watch(mocha, folder, hangMinutes * 60_000);
  const unfinished = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'));
  rmSync(folder, { recursive: true, force: true });
  if (hung === undefined && unfinished.length === 0) return mocha.exitCode === 0;
  const cause =
    hung === undefined
      ? `Mocha ended during: ${unfinished.join('; ')}`
      : `hung for ${hangMinutes} minutes, and was killed: ${hung}`;
  writeSync(output ?? process.stdout.fd, `\n${cause}\n0 passed, 1 failed, 0 skipped\n`);
  return false;
}
