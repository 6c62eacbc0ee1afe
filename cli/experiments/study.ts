import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { EXIT_CODES, type Verdict } from '../../sim/checks/checker.ts';
import { withChecks, type Checks } from '../../sim/checks/suspensions.ts';
import { hashScenario } from '../../sim/scenario/hash.ts';
import { loadScenario } from '../../sim/explore/load.ts';
import type { Choice, Setting } from '../../sim/scenario/settings.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { partsByWorkers } from '../../sim/queue/runs.ts';
import { partsOnCores } from '../../sim/study/pool.ts';
import {
  findEqualVariants,
  PartLost,
  Study,
  type Progress,
  type Seeds,
  type Variant,
} from '../../sim/study/study.ts';
import { findForeignTable, type TableOptions } from '../../sim/study/table-writer.ts';
import { loadToRun, USAGE } from '../terminal/load-scenario.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { printError, counted, printLine } from '../terminal/lines.ts';
import { parseSeeds } from './seed-range.ts';
import { parseQueueOption, reportQueueError } from './redis.ts';
import { choicesOf, settingsOf, type TypedSetting } from '../simulation/overrides.ts';
import { describeStudy, printStudy, showProgress } from './study-report.ts';
import { isSystemError } from '../terminal/usage.ts';
import { cliExtensions } from '../terminal/extensions.ts';

export interface StudyOptions extends TableOptions {
  /** A range such as `1..20`. */
  readonly seeds?: string;
  /** Overrides, each written `PATH=VALUE`. `sweep` accepts several values per path. */
  readonly set?: readonly string[];
  readonly jobs?: number;
  readonly checks?: Checks;
  /** URL of the job queue. Without it, the runs are local. */
  readonly redis?: string;
  readonly out?: string;
  readonly json?: boolean;
  /** Comma-separated words that select the metrics to print. */
  readonly show?: string;
}

/** The figures of every run stay in memory, at about 500 bytes a run. */
const MAX_RUNS = 1_000_000;

/** Minimum time between two updates of the progress line, each of which reads all results. */
const PROGRESS_MS = 250;

/** A variant before its file is loaded. */
interface Request {
  readonly file: string;
  readonly settings: readonly TypedSetting[];
  /** Defaults to the scenario's name. */
  readonly name?: string;
}

/** `watershed run FILE --seeds 1..20`. */
export async function studySeeds(file: string, options: StudyOptions): Promise<number> {
  const settings = settingsOf(options.set);
  return settings === null ? USAGE : study(1, [{ file, settings }], options);
}

/** `watershed compare A.yaml B.yaml`. */
export async function compareScenarios(files: readonly string[], options: StudyOptions): Promise<number> {
  const settings = settingsOf(options.set);
  if (settings === null) return USAGE;
  return study(
    files.length,
    files.map((file) => ({ file, settings, name: file })),
    options,
  );
}

/** `watershed sweep FILE --set PATH=VALUE,VALUE`: runs every combination of the values. */
export async function sweepScenario(file: string, options: StudyOptions): Promise<number> {
  const choices = choicesOf(options.set);
  if (choices === null) return USAGE;
  const count = choices.reduce((product, { values }) => product * values.length, 1);
  return study(count, combine(file, choices), options);
}

/** Yields the combinations lazily, so that an oversized sweep is refused before any of them is built. */
function* combine(
  file: string,
  [first, ...rest]: readonly Choice[],
  settings: readonly TypedSetting[] = [],
): Generator<Request> {
  if (first !== undefined)
    for (const value of first.values)
      yield* combine(file, rest, [...settings, { path: first.path, ...value }]);
  else if (settings.length === 0) yield { file, settings };
  else yield { file, settings, name: settings.map(({ path, text }) => `${path}=${text}`).join(' ') };
}

/** Loads the variants, or prints why they cannot be studied and returns null. */
function loadVariants(requests: Iterable<Request>, seeds: Seeds, checks: Checks): Variant[] | null {
  const variants: Variant[] = [];
  for (const { file, settings, name } of requests) {
    if (settings.some(({ path }) => path === 'seed')) {
      printError('--set seed has no effect in a study; use --seeds');
      return null;
    }
    const scenario = loadToRun(file, undefined, settings);
    if (scenario === null) return null;
    variants.push({
      name: name ?? scenario.name,
      settings: Object.fromEntries(settings.map(({ path, text }) => [path, text])),
      ...seedable(withChecks(scenario, checks), file, settings),
    });
  }
  const equal = findEqualVariants(variants, seeds.from);
  if (equal === null) return variants;
  printError(
    `These two variants resolve to the same scenario:\n  ${equal[0].name}\n  ${equal[1].name}\n` +
      'Remove one of them. If they should differ, check whether the scenario overrides the value elsewhere.',
  );
  return null;
}

/** Reloads a scenario with random faults for each seed, so that each run equals the one from `run --seed`. */
function seedable(
  scenario: ResolvedScenario,
  file: string,
  settings: readonly Setting[],
): Pick<Variant, 'scenario' | 'under'> {
  return scenario.swarm === undefined
    ? { scenario }
    : {
        scenario,
        under: (seed) =>
          withChecks(
            loadScenario(file, { seed, settings, extensions: cliExtensions() }),
            scenario.expectations.checks ?? 'all',
          ),
      };
}

async function study(count: number, requests: Iterable<Request>, options: StudyOptions): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..10');
  if (seeds === null) {
    printError(`--seeds ${options.seeds}: expected a range, e.g. 1..20`);
    return USAGE;
  }
  if (count * (seeds.to - seeds.from + 1) > MAX_RUNS) {
    printError(
      `a study has at most ${counted(MAX_RUNS, 'run')} (variants × seeds); use fewer seeds or values`,
    );
    return USAGE;
  }
  const variants = loadVariants(requests, seeds, options.checks ?? 'all');
  if (variants === null) return USAGE;
  const exchange = parseQueueOption(options);
  if (typeof exchange === 'number') return exchange;
  const folder = options.out ?? folderOf(variants);
  if (!isFreeForTables(folder)) return USAGE;
  const runs = new Study(folder, variants, seeds);
  const interrupt = new Interrupt();
  const startMs = performance.now();
  let shownMs = -Infinity;
  let failure: { readonly error: unknown } | null = null;
  try {
    await runs.run(
      exchange === null ? partsOnCores(options.jobs ?? availableParallelism()) : partsByWorkers(exchange),
      (now) => {
        if (performance.now() - shownMs < PROGRESS_MS) return;
        showProgress(variants, now, performance.now() - startMs);
        shownMs = performance.now();
      },
      () => interrupt.isAsked,
    );
  } catch (error) {
    failure = { error };
  } finally {
    interrupt.end();
    showStatus('');
  }
  const { progress } = runs;
  if (failure !== null && progress.done === 0) return reportFailure(failure.error);
  // Print the means first, so that they appear even if the tables cannot be written.
  if (options.json === true)
    console.log(JSON.stringify({ ...describeStudy(variants, seeds, progress), build: runs.build }));
  else printStudy(variants, seeds, progress, wordsOf(options.show));
  // After a disk error, the last run is missing from `parts/`.
  const isWritten = !isSystemError(failure?.error) && writeStudyTables(runs, folder, options);
  const isWhole = progress.done === progress.total;
  if (!isWhole)
    printError(`stopped after ${progress.done} of ${progress.total} runs; repeat the command to resume`);
  const failureCode = failure === null ? null : reportFailure(failure.error);
  if (!isWritten)
    printError(
      `No tables were written. Any tables in ${folder}/ are from an earlier command. Fix the cause and repeat the command; stored runs are reused.`,
    );
  if (failureCode !== null || !isWritten) return failureCode ?? USAGE;
  return isWhole ? worstOf(variants, progress) : EXIT_CODES.unknown;
}

/** Writes the tables and returns true, or prints the cause and returns false. */
function writeStudyTables(runs: Study, folder: string, options: StudyOptions): boolean {
  const { done } = runs.progress;
  try {
    runs.writeTables(options, (count) => showStatus(`writing tables: ${count} of ${done} runs`));
  } catch (error) {
    showStatus('');
    reportFailure(error);
    return false;
  }
  showStatus('');
  if (options.json !== true)
    printLine(`written  ${folder}/: runs.csv and other tables, described in columns.csv`);
  return true;
}

/** Replaces the progress line, if there is a terminal. */
function showStatus(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r${text}\x1b[K`);
}

/** Prints an expected error and returns the exit code. Rethrows any other error. */
export function reportFailure(error: unknown): number {
  // V8 limits a string to 512 MiB, and the rows of one run are passed as strings.
  if (error instanceof Error && error.message.endsWith('Invalid string length'))
    printError('the tables of a single run exceed 512 MiB; shorten its duration and use more seeds instead');
  else if (isSystemError(error) || error instanceof PartLost) printError((error as Error).message);
  else return reportQueueError(error);
  return USAGE;
}

/** Returns true if writing tables would overwrite no unrelated file. Otherwise prints that file's name. */
export function isFreeForTables(folder: string): boolean {
  const foreign = findForeignTable(folder);
  if (foreign !== null)
    printError(`${foreign}: a table would replace this file; name another folder with --out`);
  return foreign === null;
}

function wordsOf(show = ''): string[] {
  return show
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');
}

/** A single scenario exits with its worst verdict. A comparison exits with 0, because variants may be meant to fail. */
function worstOf(variants: readonly Variant[], { parts }: Progress): number {
  if (variants.length > 1) return 0;
  return parts[0].reduce((worst, part) => Math.max(worst, EXIT_CODES[part!.verdict as Verdict]), 0);
}

/** The default folder does not depend on the seeds, so a study with more seeds reuses the stored runs. */
function folderOf(variants: readonly Variant[]): string {
  const plain = variants.map(({ scenario }) => ({ ...scenario, seed: 0 }));
  const hash = hashScenario({ variants: plain } as unknown as ResolvedScenario).slice(0, 8);
  return join('runs', `study-${variants[0].scenario.name}-${hash}`);
}
