/** Runs long tests, with one Mocha process for each file. */
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { ROOT } from '../support/repository.ts';
import { sortSlowestFirst, storeDuration } from './durations.ts';
import { findStage } from './files.ts';
import { runMocha, type MochaRun } from './mocha-process.ts';

export interface LongOptions {
  readonly jobs: number;
  /** The path of the file with the durations. */
  readonly durations: string;
  readonly print: (text: string) => void;
}

interface FileResult {
  readonly file: string;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

const HANG_MINUTES = 90;
/** The end of the output of `test/reporter.mjs` or of the watchdog. */
const SUMMARY = /^(?:0 deferred.*\n)?(\d+) passed, (\d+) failed, (\d+) skipped\n/m;

const stageOf = (file: string) => findStage(relative('test', file));

async function captureMocha(
  run: Pick<MochaRun, 'words' | 'isUntimed'>,
): Promise<{ isOk: boolean; log: string }> {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-long-'));
  // A pipe would stay open if a test left a process behind.
  const output = openSync(join(folder, 'log'), 'a');
  const isOk = await runMocha({ ...run, hangMinutes: HANG_MINUTES, output });
  closeSync(output);
  const log = readFileSync(join(folder, 'log'), 'utf8');
  rmSync(folder, { recursive: true });
  return { isOk, log };
}

/** Returns the files that define long tests, relative to the repository. It loads them, because a helper may define the tests. */
export async function findLongFiles(files: readonly string[]): Promise<string[]> {
  const { isOk, log } = await captureMocha({
    words: ['--long=only', '--dry-run', '--reporter=json-stream', ...files],
  });
  if (!isOk) throw new Error(`the test files cannot be loaded:\n${log}`);
  const tests = log.split('\n').filter((line) => line.startsWith('["pass"'));
  return [...new Set(tests.map((line) => relative(ROOT, JSON.parse(line)[1].file)))];
}

async function runFile(file: string, { durations, print }: LongOptions): Promise<FileResult> {
  const startMs = performance.now();
  const { isOk, log } = await captureMocha({
    words: ['--long=only', file],
    isUntimed: stageOf(file)?.isUntimed,
  });
  const seconds = Math.round((performance.now() - startMs) / 1_000);
  // A process that ended without a summary counts as one failure, whatever its exit code.
  const [passed, failures, skipped] = SUMMARY.exec(log)?.slice(1).map(Number) ?? [0, 1, 0];
  const failed = isOk ? failures : Math.max(failures, 1);
  if (failed === 0) storeDuration(durations, file, seconds);
  print(`${log.replace(SUMMARY, '')}=== ${file} ${failed === 0 ? 'ok' : 'FAILED'} ${seconds} s`);
  return { file, passed, failed, skipped };
}

/** Continues after a failed file, and returns whether all passed. */
export async function runLongFiles(files: readonly string[], options: LongOptions): Promise<boolean> {
  const results: FileResult[] = [];
  const work = async (queue: string[]): Promise<void> => {
    while (queue.length > 0) results.push(await runFile(queue.shift()!, options));
  };
  const lone = files.filter((file) => stageOf(file)?.needsIdleMachine);
  const shared = sortSlowestFirst(options.durations, files).filter((file) => !lone.includes(file));
  await Promise.all(Array.from({ length: options.jobs }, () => work(shared)));
  await work(lone);

  const sum = (key: 'passed' | 'failed' | 'skipped'): number =>
    results.reduce((total, result) => total + result[key], 0);
  for (const { file, failed } of results) if (failed > 0) options.print(`failed: ${file}`);
  options.print(`${sum('passed')} passed, ${sum('failed')} failed, ${sum('skipped')} skipped`);
  return sum('failed') === 0;
}
