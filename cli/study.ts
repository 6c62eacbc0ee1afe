import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { EXIT_CODES, type Verdict } from '../sim/checks/checker.ts';
import { hashScenario } from '../sim/scenario/hash.ts';
import { loadScenario } from '../sim/scenario/load.ts';
import type { Choice, Setting } from '../sim/scenario/settings.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { partsByWorkers } from '../sim/queue/runs.ts';
import { partsOnCores } from '../sim/study/pool.ts';
import { findForeignTable, runStudy, writeTables, type Progress, type Variant } from '../sim/study/study.ts';
import { loadToRun, USAGE } from './errors.ts';
import { Interrupt } from './interrupt.ts';
import { complain, counted } from './lines.ts';
import { parseSeeds } from './seed-range.ts';
import { exchangeOf, tellFault } from './redis.ts';
import { choicesOf, settingsOf } from './settings.ts';
import { describeStudy, printStudy, showProgress } from './study-report.ts';

export interface StudyOptions {
  /** `1..20`. */
  readonly seeds?: string;
  /** Values instead of those of the file: `PATH=VALUE`, or several for `sweep`. */
  readonly set?: readonly string[];
  readonly jobs?: number;
  /** Where workers are found; runs are done here otherwise. */
  readonly redis?: string;
  readonly out?: string;
  readonly json?: boolean;
  /** Words of the figures that are to be printed, between commas. */
  readonly show?: string;
}

/** All that comes of them is held in memory. */
const MAX_RUNS = 1_000_000;

/** `watershed run FILE --seeds 1..20`. */
export async function studySeeds(file: string, options: StudyOptions): Promise<number> {
  const settings = settingsOf(options.set);
  const scenario = settings === null ? null : loadToRun(file, undefined, settings);
  if (scenario === null) return USAGE;
  return study([{ name: scenario.name, settings: {}, ...seedable(scenario, file, settings!) }], options);
}

/** `watershed compare A.yaml B.yaml`. */
export async function compareScenarios(files: readonly string[], options: StudyOptions): Promise<number> {
  const settings = settingsOf(options.set);
  if (settings === null) return USAGE;
  const variants: Variant[] = [];
  for (const file of files) {
    const scenario = loadToRun(file, undefined, settings);
    if (scenario === null) return USAGE;
    variants.push({ name: file, settings: {}, ...seedable(scenario, file, settings) });
  }
  return study(variants, options);
}

/** `watershed sweep FILE --set PATH=VALUE,VALUE`: every value with every other. */
export async function sweepScenario(file: string, options: StudyOptions): Promise<number> {
  const choices = choicesOf(options.set);
  if (choices === null) return USAGE;
  const paths = choices.map(({ path }) => path);
  const idle = paths.find((path, i) => path === 'seed' || paths.indexOf(path) < i);
  if (idle !== undefined) {
    complain(
      `--set ${idle}: ${idle === 'seed' ? 'seeds are named by --seeds' : 'it is named twice; name all values at once, as 1,2,5'}`,
    );
    return USAGE;
  }
  const variants: Variant[] = [];
  for (const chosen of combine(choices)) {
    const scenario = loadToRun(file, undefined, chosen);
    if (scenario === null) return USAGE;
    const settings = Object.fromEntries(chosen.map(({ path, text }) => [path, text]));
    const name = chosen.map(({ path, text }) => `${path}=${text}`).join(' ');
    variants.push({ name, settings, ...seedable(scenario, file, chosen) });
  }
  return study(variants, options);
}

/** So that a seed of a study is the run that `run --seed` shows. */
function seedable(
  scenario: ResolvedScenario,
  file: string,
  settings: readonly Setting[],
): Pick<Variant, 'scenario' | 'under'> {
  return scenario.swarm === undefined
    ? { scenario }
    : { scenario, under: (seed) => loadScenario(file, { seed, settings }) };
}

type Chosen = Setting & { readonly text: string };

function combine([first, ...rest]: readonly Choice[]): Chosen[][] {
  if (first === undefined) return [[]];
  return first.values.flatMap((value) =>
    combine(rest).map((others) => [{ path: first.path, ...value }, ...others]),
  );
}

async function study(variants: readonly Variant[], options: StudyOptions): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..10');
  if (seeds === null) {
    complain(`--seeds ${options.seeds}: a range as 1..20 is expected`);
    return USAGE;
  }
  if (variants.length * (seeds.to - seeds.from + 1) > MAX_RUNS) {
    complain(`--seeds ${options.seeds}: a study has at most ${counted(MAX_RUNS, 'run')}`);
    return USAGE;
  }
  const exchange = exchangeOf(options);
  if (typeof exchange === 'number') return exchange;
  const folder = options.out ?? folderOf(variants);
  if (!isFreeForTables(folder)) return USAGE;
  const interrupt = new Interrupt();
  const startMs = performance.now();
  let progress: Progress = { done: 0, total: 0, parts: [] };
  let exit: number | null = null;
  try {
    await runStudy(
      folder,
      variants,
      seeds,
      exchange === null ? partsOnCores(options.jobs ?? availableParallelism()) : partsByWorkers(exchange),
      (now) => {
        progress = now;
        showProgress(variants, now, performance.now() - startMs);
      },
      () => interrupt.isAsked,
    );
  } catch (error) {
    exit = tellFault(error);
    if (progress.done === 0) return exit;
  } finally {
    interrupt.end();
    if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
  }
  writeTables(folder, variants, progress);
  if (options.json === true) console.log(JSON.stringify(describeStudy(variants, seeds, progress)));
  else printStudy(variants, seeds, progress, folder, wordsOf(options.show));
  const isWhole = progress.done === progress.total;
  if (!isWhole) complain(`stopped after ${progress.done} of ${progress.total} runs: the same line goes on`);
  if (exit !== null) return exit;
  return isWhole ? worstOf(variants, progress) : EXIT_CODES.unknown;
}

/** Whether tables can be written there without replacing another file; prints which one if not. */
export function isFreeForTables(folder: string): boolean {
  const foreign = findForeignTable(folder);
  if (foreign !== null)
    complain(`${foreign}: a table would replace this file; name another folder with --out`);
  return foreign === null;
}

function wordsOf(show = ''): string[] {
  return show
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');
}

/** Whoever runs one scenario asks whether it passes; whoever compares some, how they differ. */
function worstOf(variants: readonly Variant[], { parts }: Progress): number {
  if (variants.length > 1) return 0;
  return Math.max(...parts.flat().map((part) => EXIT_CODES[part!.verdict as Verdict]));
}

/** The same for the same variants, whatever the seeds: more of them go on from those that are there. */
function folderOf(variants: readonly Variant[]): string {
  const plain = variants.map(({ scenario }) => ({ ...scenario, seed: 0 }));
  const hash = hashScenario({ variants: plain } as unknown as ResolvedScenario).slice(0, 8);
  return join('runs', `study-${variants[0].scenario.name}-${hash}`);
}
