import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { withChecks, type Checks } from '../sim/checks/suspensions.ts';
import { loadScenario, type LoadOptions } from '../sim/run/load.ts';
import type { Setting } from '../sim/scenario/settings.ts';
import { analyse, type AnalysisOptions } from '../sim/study/analysis.ts';
import { listCommonTimes } from '../sim/study/common-times.ts';
import { runOnThreads } from '../sim/study/pool.ts';
import { DEFAULT_MAX_SEEDS } from '../sim/study/precision.ts';
import { reportStudy, type StudyReport } from '../sim/study/report.ts';
import { checkGoal } from '../sim/study/sizing.ts';
import { Study, type Progress } from '../sim/study/study.ts';
import { writeStudyFolder } from '../sim/study/study-folder.ts';
import { checkFolder } from '../sim/study/table-writer.ts';
import { StudyError, type Seeds, type Variant } from '../sim/study/variant.ts';
import { withFastMode } from '../sim/base/fast-mode.ts';
import { shareTodaysPrices } from '../sim/study/same-today.ts';

export interface VariantSource {
  /** The path of a scenario file. */
  readonly file: string;
  /** Overrides by path, as with `--set`, e.g. `{ 'users.0.rate': '30/min' }`. */
  readonly set?: Readonly<Record<string, unknown>>;
  /** Defaults to the overrides, or to the file if there are none. */
  readonly name?: string;
}

export interface StudyOptions extends AnalysisOptions, Omit<LoadOptions, 'seed' | 'settings'> {
  readonly variants: readonly VariantSource[];
  /** Defaults to 1 to 10. */
  readonly seeds?: Seeds;
  /** Adds seeds until every interval of a metric is at most this wide. `maxSeeds` defaults to 1,000. */
  readonly untilWidth?: { readonly metric: string; readonly width: number; readonly maxSeeds?: number };
  /** The folder for the tables, `study.json`, `report.html` and the stored runs. Without it, nothing is kept. */
  readonly out?: string;
  /** `guarantees` skips the internal checks, which is faster. Defaults to `all`. */
  readonly checks?: Checks;
  /** Runs every variant in fast mode, as `--fast` does. It cannot be combined with `checks`. */
  readonly fast?: boolean;
  /** The number of threads. Defaults to the number of cores. */
  readonly jobs?: number;
  /** Stops the study after the runs in progress. The report then has `done < total`. */
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
}

/**
 * Runs every variant with every seed, as `compare` and `sweep` do, and returns the report that `--json` prints. Throws
 * ScenarioError for an invalid scenario, and StudyError for invalid options.
 */
export async function runStudy(options: StudyOptions): Promise<StudyReport> {
  const {
    variants: sources,
    seeds = { from: 1, to: 10 },
    untilWidth,
    out,
    jobs = availableParallelism(),
    signal,
    onProgress = () => undefined,
    metrics,
    intervals,
    goal,
    checks = 'all',
    fast = false,
    ...load
  } = options;
  const target = untilWidth && {
    ...untilWidth,
    maxSeeds: untilWidth.maxSeeds ?? DEFAULT_MAX_SEEDS,
    intervals,
  };
  const isWhole = (value: number, least: number): boolean => Number.isSafeInteger(value) && value >= least;
  for (const [isValid, problem] of [
    [Array.isArray(sources) && sources.length > 0, 'variants: expected a list, e.g. [{ file: "a.yaml" }]'],
    [isWhole(seeds.from, 0) && isWhole(seeds.to, seeds.from), 'seeds: expected e.g. { from: 1, to: 20 }'],
    [!fast || options.checks === undefined, 'fast mode selects its own checks; omit checks'],
    [
      goal === undefined || (goal > 1 && goal <= 100),
      'goal: expected a percentage above 1 and up to 100, e.g. 99.9',
    ],
    [isWhole(jobs, 1), 'jobs: expected a whole number above 0'],
    [['auto', 'bounded', 't'].includes(intervals ?? 'auto'), 'intervals: expected auto, bounded or t'],
    [
      target === undefined || (target.width > 0 && isWhole(target.maxSeeds, 1)),
      'untilWidth: expected a width above 0, and a whole number as maxSeeds',
    ],
  ] as const)
    if (!isValid) throw new StudyError(problem);
  const written = sources.map((source) => loadVariant(source, [], checks, fast, load));
  const timed = listCommonTimes(written).map((times, i) =>
    times.length === 0 ? written[i] : loadVariant(sources[i], times, checks, fast, load),
  );
  const variants = shareTodaysPrices(
    timed,
    sources.map(({ file }) => file),
  );
  checkGoal(variants, goal);
  if (out !== undefined) checkFolder(out);
  // Programs that keep no files should not have to load the code that draws the report.
  const reportFile = out === undefined ? null : await import('../viz/study/report-file.ts');
  reportFile?.checkReport(out!);
  const folder = out ?? mkdtempSync(join(tmpdir(), 'watershed-study-'));
  try {
    const study = new Study(folder, variants, seeds, target);
    await study.run(runOnThreads(jobs), onProgress, () => signal?.aborted === true);
    const analysis = analyse(variants, study.results, { metrics, intervals, goal });
    if (out !== undefined) writeStudyFolder(study, analysis);
    await reportFile?.writeReport(folder);
    return reportStudy(study, analysis);
  } finally {
    if (out === undefined) rmSync(folder, { recursive: true, force: true });
  }
}

function loadVariant(
  { file, set = {}, name }: VariantSource,
  times: readonly Setting[],
  checks: Checks,
  isFast: boolean,
  options: LoadOptions,
): Variant {
  if ('seed' in set) throw new StudyError('setting the seed has no effect in a study; use the option seeds');
  const entries = Object.entries(set);
  const settings = [...entries.map(([path, value]) => ({ path, value })), ...times];
  const texts = entries.map(([path, value]) => [
    path,
    typeof value === 'string' ? value : JSON.stringify(value),
  ]);
  const load = (more: LoadOptions): Variant['scenario'] =>
    withFastMode(withChecks(loadScenario(file, { ...options, settings, ...more }), checks), isFast);
  const scenario = load({});
  return {
    name: name ?? (texts.map((pair) => pair.join('=')).join(' ') || file),
    settings: Object.fromEntries(texts) as Variant['settings'],
    scenario,
    ...(scenario.swarm === undefined ? {} : { under: (seed: number) => load({ seed }) }),
  };
}
