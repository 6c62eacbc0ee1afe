import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { EXIT_CODES, type Verdict } from '../../sim/checks/checker.ts';
import type { ModeOptions } from '../terminal/fast-mode.ts';
import { runOnWorkers } from '../../sim/queue/runs.ts';
import { hashScenario } from '../../sim/scenario/hash.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { analyse, type Analysis } from '../../sim/study/analysis.ts';
import type { RunExecutor } from '../../sim/study/batches.ts';
import { PartLost } from '../../sim/study/log-records.ts';
import { runOnThreads, type RunWatch } from '../../sim/study/pool.ts';
import { DEFAULT_MAX_SEEDS, type WidthTarget } from '../../sim/study/precision.ts';
import { reportStudy } from '../../sim/study/report.ts';
import { checkGoal } from '../../sim/study/sizing.ts';
import { checkSize, Study } from '../../sim/study/study.ts';
import { writeStudyFolder } from '../../sim/study/study-folder.ts';
import { checkFolder, type TableOptions } from '../../sim/study/table-writer.ts';
import { keyOfVariant, StudyError, type Variant } from '../../sim/study/variant.ts';
import { ViewError } from '../../viz/data/view.ts';
import { checkReport, writeReport } from '../../viz/study/report-file.ts';
import { parseSetOptions, settingsOf } from '../terminal/overrides.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { isSystemError, USAGE } from '../terminal/usage.ts';
import { parseQueueOption } from './redis.ts';
import { parseSeeds } from './seed-range.ts';
import { describeProgress, StatusLine } from './study-progress.ts';
import { recordCommand, parseMetricFilter, type StatisticsOptions } from './study-options.ts';
import { printStudy } from './study-report.ts';
import { describePrecision, listWarnings } from './study-warnings.ts';
import { combineChoices, loadVariants, requestDesign, type Request } from './variants.ts';

export interface StudyOptions extends TableOptions, StatisticsOptions, ModeOptions {
  /** A range such as `1..20`. */
  readonly seeds?: string;
  /** Overrides, each written `PATH=VALUE`. `sweep` accepts several values per path. */
  readonly set?: readonly string[];
  /** A CSV file whose rows are the variants. */
  readonly design?: string;
  /** The percentage of requests for which a fleet must meet the objective. */
  readonly goal?: number;
  readonly jobs?: number;
  /** URL of the job queue. Without it, the runs are local. */
  readonly redis?: string;
  readonly out?: string;
  readonly json?: boolean;
  /** Comma-separated words that select the metrics to print and test. */
  readonly metrics?: string;
  /** Set by a command that generates the scenarios: their names, its own caveats, and the command that repeats the study. */
  readonly origin?: Readonly<Record<'names' | 'warnings' | 'command', readonly string[]>>;
}

/** `watershed run FILE --seeds 1..20`. */
export async function studySeeds(file: string, options: StudyOptions): Promise<number> {
  const settings = settingsOf(options.set);
  return settings === null ? USAGE : study(1, [{ file, settings }], options).catch(reportFailure);
}

/** `watershed compare A.yaml B.yaml`. */
export async function compareScenarios(files: readonly string[], options: StudyOptions): Promise<number> {
  const settings = settingsOf(options.set);
  if (settings === null) return USAGE;
  const requests = files.map((file, i) => ({ file, settings, name: options.origin?.names[i] ?? file }));
  return study(files.length, requests, options).catch(reportFailure);
}

/** `watershed sweep FILE --set PATH=VALUE,VALUE`: runs every combination of the values, or every row of a design. */
export async function sweepScenario(file: string, options: StudyOptions): Promise<number> {
  const choices = parseSetOptions(options.set);
  if (choices === null) return USAGE;
  const count = choices.reduce((product, { values }) => product * values.length, 1);
  try {
    if (options.design === undefined) return await study(count, combineChoices(file, choices), options);
    if (count > 1)
      throw new StudyError(
        'with --design, each --set takes one value; to vary it, add a column to the design',
      );
    const common = choices.map(({ path, values }) => ({ path, ...values[0] }));
    const rows = requestDesign(file, options.design, common);
    return await study(rows.length, rows, options);
  } catch (error) {
    return reportFailure(error);
  }
}

async function study(count: number, requests: Iterable<Request>, options: StudyOptions): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..10');
  if (seeds === null) throw new StudyError(`--seeds ${options.seeds}: expected a range, e.g. 1..20`);
  const target = targetOf(options);
  checkSize(count, seeds, target);
  const exchange = parseQueueOption(options);
  const status = new StatusLine();
  const variants = loadVariants(requests, options, (loaded) =>
    status.show(() => `loading variants: ${loaded} of ${count}`),
  );
  status.clear();
  if (variants === null) return USAGE;
  checkGoal(variants, options.goal);
  const folder = options.out ?? folderOf(variants);
  checkFolder(folder);
  checkReport(folder);
  const executorOf = (watch: RunWatch): RunExecutor =>
    exchange === null ? runOnThreads(options.jobs ?? availableParallelism(), watch) : runOnWorkers(exchange);
  const runs = new Study(folder, variants, seeds, target);
  return conclude(runs, await execute(runs, executorOf), options);
}

function targetOf({ untilWidth, maxSeeds, intervals }: StudyOptions): WidthTarget | undefined {
  if (untilWidth !== undefined) return { ...untilWidth, maxSeeds: maxSeeds ?? DEFAULT_MAX_SEEDS, intervals };
  if (maxSeeds === undefined) return undefined;
  throw new StudyError('--max-seeds requires --until-width; for a fixed number of seeds, use --seeds');
}

/** If no run finishes for this long, the progress within a run is shown, and Ctrl-C does not wait for its end. */
const LONG_RUN_MS = 3_000;

type Failure = { readonly error: unknown } | null;

/** Runs the study until it is finished, fails or is interrupted. */
async function execute(runs: Study, executorOf: (watch: RunWatch) => RunExecutor): Promise<Failure> {
  const interrupt = new Interrupt();
  const status = new StatusLine();
  const startMs = performance.now();
  let finishedMs = startMs;
  const show = (share?: number): void =>
    status.show(() => describeProgress(runs, performance.now() - startMs, share));
  const onProgress = (): void => {
    finishedMs = performance.now();
    show();
  };
  const watch: RunWatch = (share) => {
    if (performance.now() - finishedMs < LONG_RUN_MS) return false;
    show(share);
    return interrupt.isAsked;
  };
  try {
    await runs.run(executorOf(watch), onProgress, () => interrupt.isAsked);
    return null;
  } catch (error) {
    return { error };
  } finally {
    interrupt.end();
    status.clear();
  }
}

/** Prints the results, writes the tables and returns the exit code. */
async function conclude(runs: Study, failure: Failure, options: StudyOptions): Promise<number> {
  const { done, total, precision } = runs.progress;
  if (failure !== null && (done === 0 || failure.error instanceof StudyError))
    return reportFailure(failure.error);
  if (done === 0) {
    printError(`stopped after 0 of ${total} runs; there are no results`);
    return EXIT_CODES.unknown;
  }
  const words = parseMetricFilter(options.metrics);
  const found = analyse(runs.variants, runs.results, {
    metrics: words,
    intervals: options.intervals,
    goal: options.goal,
  });
  const analysis = { ...found, warnings: [...(options.origin?.warnings ?? []), ...found.warnings] };
  // Print the means first, so that they appear even if the tables cannot be written.
  if (options.json === true) console.log(JSON.stringify(reportStudy(runs, analysis)));
  else printStudy(runs, analysis, words);
  // After a disk error, the last run is missing from `parts/`.
  const isWritten = !isSystemError(failure?.error) && writeFolder(runs, analysis, options);
  if (isWritten) await addReport(runs.folder, options);
  if (done < total) printError(`stopped after ${done} of ${total} runs; repeat the command to resume`);
  else if (precision?.isReached === false) printError(describePrecision(precision));
  const failureCode = failure === null ? null : reportFailure(failure.error);
  if (!isWritten)
    printError(
      `No tables were written. Any tables in ${runs.folder}/ are from an earlier command. Fix the cause and repeat the command; stored runs are reused.`,
    );
  if (failureCode !== null || !isWritten) return failureCode ?? USAGE;
  if (done < total) return EXIT_CODES.unknown;
  const isOpen = precision?.isReached === false || analysis.variants.some(({ isInvalid }) => isInvalid);
  return worstOf(runs) || (isOpen ? EXIT_CODES.unknown : 0);
}

/** Writes the tables and returns true, or prints the cause and returns false. */
function writeFolder(runs: Study, analysis: Analysis, options: StudyOptions): boolean {
  const status = new StatusLine();
  const onWritten = (count: number): void =>
    status.show(() => `writing tables: ${count} of ${runs.progress.done} runs`);
  try {
    writeStudyFolder(runs, analysis, {
      ...options,
      command: options.origin?.command ?? recordCommand(),
      notes: listWarnings(runs, analysis),
      onWritten,
    });
  } catch (error) {
    status.clear();
    reportFailure(error);
    return false;
  }
  status.clear();
  if (options.json !== true)
    printLine(`written  ${runs.folder}/: measures.csv, runs.csv and other tables, described in columns.csv`);
  return true;
}

/** The tables are the result of a study, so a report that cannot be written causes only a warning. */
async function addReport(folder: string, { json }: StudyOptions): Promise<void> {
  const status = new StatusLine();
  status.show(() => 'writing report.html');
  try {
    await writeReport(folder).finally(() => status.clear());
    if (json !== true)
      printLine(`report   ${join(folder, 'report.html')}\nview     npx watershed view ${folder}`);
  } catch (error) {
    if (!(error instanceof ViewError) && !isSystemError(error)) throw error;
    printError(`warning: report.html was not written: ${(error as Error).message}`);
  }
}

/** Prints an expected error and returns the exit code. Rethrows any other error. */
export function reportFailure(error: unknown): number {
  // V8 limits a string to 512 MiB, and Redis workers pass the rows of one run as strings.
  if (error instanceof Error && error.message.endsWith('Invalid string length'))
    printError('the tables of a single run exceed 512 MiB; shorten its duration and use more seeds instead');
  else if (isSystemError(error) || error instanceof PartLost || error instanceof StudyError)
    printError((error as Error).message);
  else throw error;
  return USAGE;
}

/**
 * A single scenario exits with its worst verdict, and `unknown` counts only if no run failed. A comparison ignores
 * verdicts, because variants may be meant to fail.
 */
function worstOf(runs: Study): number {
  if (runs.variants.length > 1) return 0;
  const codes = new Set(runs.resultsOf(0).map((run) => EXIT_CODES[run!.verdict as Verdict]));
  if (codes.has(EXIT_CODES.violated)) codes.delete(EXIT_CODES.unknown);
  return Math.max(0, ...codes);
}

/** The default folder does not depend on the seeds, so a study with more seeds reuses the stored runs. */
function folderOf(variants: readonly Variant[]): string {
  const hash = hashScenario({ variants: variants.map(keyOfVariant) } as unknown as ResolvedScenario).slice(
    0,
    8,
  );
  return join('runs', `study-${variants[0].scenario.name}-${hash}`);
}
