/** Reads a study folder into the data of its page and figures. */
import { rollups } from 'd3-array';
import { join } from 'node:path';
import { hasMemberRows } from '../../sim/scenario/aggregate/resolved-members.ts';
import { describePieces } from '../../sim/base/stream-pieces.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { StudyReport } from '../../sim/study/report.ts';
import { isJudgedByGoal } from '../../sim/study/sizing.ts';
import type { Estimate } from '../../sim/study/statistics.ts';
import { readStudy, type StudyFile } from '../../sim/study/study-folder.ts';
import { meanPerRun } from '../../sim/study/totals.ts';
import { findBaselines } from '../../sim/study/variant.ts';
import { describeWarnings } from '../../sim/study/warnings.ts';
import { ViewError } from '../data/view.ts';
import { counted } from '../figures/chart.ts';
import { MAX_ROWS, type Mean, type StudyData, type VariantData } from '../figures/study-data.ts';
import { numberIn, readRows, textIn } from './csv-rows.ts';
import { findHeadline } from './headline.ts';
import { findFactors, labelVariant, valueOf, type Renames } from './labels.ts';
import { readMonthlyLines, rounded } from './monthly-lines.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** The most runs whose values a page holds, and the most variants. Means and intervals always cover all seeds. */
export interface Limits {
  readonly runs: number;
  readonly variants: number;
}

export const VIEW_LIMITS: Limits = { runs: 10_000, variants: 2_500 };
const MAX_SEEDS = 500;
/** The percentiles of each month need all values in memory, so they use about this number of runs in all. */
const MONTHLY_RUNS = 2_000;
const MAX_FAILURES = 20;
/** A study with more metrics than this gets proportionally lower limits. */
const USUAL_METRICS = 40;

/** @throws ViewError if study.json is unreadable */
export function openStudy(folder: string): StudyFile {
  try {
    const study = readStudy(folder);
    if (!(study.variants.length > 0)) throw new Error('it has no variants');
    return study;
  } catch (error) {
    throw new ViewError(
      `${join(folder, 'study.json')} cannot be read (${(error as Error).message}); repeat the study's command, which reuses the stored runs`,
    );
  }
}

/** @throws ViewError if a table is unreadable */
export async function readStudyData(
  folder: string,
  study: StudyFile,
  limits: Limits,
  renames: Renames = new Map(),
): Promise<StudyData> {
  const { scenario, command, notes = [], ...report } = study;
  const scenarios = study.variants.map(({ changes }) => ({
    ...scenario,
    ...Object.fromEntries(changes.removed.map((key) => [key, undefined])),
    ...changes.set,
  }));
  return {
    ...(await describeResults(
      folder,
      report,
      (runs) => readValues(folder, study, runs),
      limits,
      renames,
      scenarios,
    )),
    command,
    scenarios: rollups(
      scenarios,
      ([first]) => describeScenario(first),
      ({ name }) => name,
    ).map(([, one]) => one),
    extensions: scenario.extensions ?? [],
    notes: [...new Set([...notes, ...(study.caveats ?? []), ...study.variants.flatMap(describePieces)])],
    currency: [...new Set(scenarios.flatMap(({ aggregate }) => aggregate?.currency ?? []))].join(' or '),
  };
}

/** Returns the data that a study without stored scenarios also has. `valuesOf` supplies each run's values, by metric. */
export async function describeResults(
  folder: string,
  study: StudyReport,
  valuesOf: (runs: ReadonlySet<string>) => Promise<Map<string, (number | null)[]>>,
  limits: Limits,
  renames: Renames,
  scenarios: readonly ResolvedScenario[] = [],
): Promise<Omit<StudyData, 'scenarios' | 'command' | 'extensions' | 'notes' | 'currency'>> {
  const { variants: all, ...report } = study;
  const share = Math.min(1, USUAL_METRICS / study.metrics.length);
  const shown = all.slice(0, Math.max(MAX_ROWS, Math.floor(limits.variants * share)));
  const seeds = Math.min(MAX_SEEDS, Math.ceil((limits.runs * share) / shown.length));
  const firstRuns = shown.map(({ runs }) => runs.slice(0, seeds));
  const values = await valuesOf(new Set(firstRuns.flat().map(({ run }) => run)));
  const factors = findFactors(all, shown, renames);
  const bases = findBaselines(shown);
  const variants = shown.map((variant, i): VariantData => {
    const { measures, differences, isInvalid } = variant;
    const effects = study.metrics.map((metric) =>
      isJudgedByGoal(study.sizing, metric) ? null : (differences?.[metric.name] ?? null),
    );
    return {
      label: labelVariant(variant, factors, renames) + (isInvalid ? ' (invalid)' : ''),
      ...(isInvalid && { isInvalid }),
      levels: factors.map(({ path, levels }) =>
        levels.findIndex(({ value }) => value === valueOf(variant, path)),
      ),
      base: differences === undefined ? null : bases[i],
      means: study.metrics.map(({ name }) => measures[name] && meanOf(measures[name])),
      denominators: study.metrics
        .map((metric) => (isInvalid ? null : (meanPerRun(variant, metric, 'denominator') ?? null)))
        .map((one) => one && rounded(one)),
      effects: (differences === undefined ? [] : effects).map(
        (one) =>
          one && { ...meanOf(one), p: one.p, adjustedP: one.adjustedP, isSignificant: one.isSignificant },
      ),
      runs: firstRuns[i].map(({ run, seed, digest, verdict }) => ({
        run,
        seed,
        digest,
        verdict,
        values: values.get(run)!,
      })),
    };
  });
  // Repeated rows of a design share their runs.
  const runs = [
    ...new Map(all.flatMap((variant) => variant.runs.map((one) => [one.run, { one, variant }]))).values(),
  ];
  const groups = variants.map(({ label, runs: own }) => ({
    label,
    runs: own.slice(0, Math.ceil(MONTHLY_RUNS / shown.length)).map(({ run }) => run),
  }));
  const pooled = [{ label: 'all variants', runs: [...new Set(groups.flatMap((group) => group.runs))] }];
  const scenarioByRun = new Map(groups.flatMap((group, i) => group.runs.map((run) => [run, scenarios[i]])));
  const nameOf = (i: number): string => labelVariant(all[i], factors, renames);
  return {
    ...report,
    kind: 'study',
    headline: findHeadline(study, nameOf, factors),
    warnings: describeWarnings(study, nameOf),
    isPersonal: scenarios.some(hasMemberRows),
    checks: all[0].checks,
    omissions: [...new Set(all.flatMap(({ fast }) => fast?.omits ?? []))],
    isDesign: all[0].designRow !== undefined,
    factors,
    fixed: Object.entries(all[0].settings).filter(([path]) => factors.every((one) => one.path !== path)),
    variants,
    variantCount: all.length,
    significantCount: all
      .flatMap(({ differences = {} }) => Object.values(differences))
      .filter((one) => one?.isSignificant).length,
    verdicts: rollups(
      runs,
      ({ length }) => length,
      ({ one }) => one.verdict,
    ),
    failures: runs
      .filter(({ one }) => one.verdict !== 'pass')
      .slice(0, MAX_FAILURES)
      .map(({ one: { run, seed, digest, verdict }, variant }) => ({
        run,
        seed,
        digest,
        verdict,
        variant: labelVariant(variant, factors, renames),
      })),
    months: await readMonthlyLines(folder, all.length > MAX_ROWS ? pooled : groups, scenarioByRun),
  };
}

function meanOf({ count, mean, interval, method }: Estimate): Mean {
  return {
    count,
    mean: rounded(mean),
    interval: interval && [rounded(interval[0]), rounded(interval[1])],
    method,
  };
}

function describeScenario({
  name,
  about,
  nodes,
  clusters,
  durationUs,
  aggregate,
}: ResolvedScenario): StudyData['scenarios'][number] {
  return { name, about, size: describeSize(clusters.length, nodes.length, durationUs, aggregate?.months) };
}

export function describeSize(clusters: number, nodes: number, durationUs: number, months?: number): string {
  const time =
    months === undefined
      ? `${formatFigure(durationUs / 1_000_000)} s at the message level`
      : `${counted(months, 'month')} in aggregate mode`;
  return `${counted(clusters, 'cluster')}, ${counted(nodes, 'node')}, ${time}`;
}

/** Returns the values of these runs, by metric. */
async function readValues(
  folder: string,
  { metrics }: StudyFile,
  runs: ReadonlySet<string>,
): Promise<Map<string, (number | null)[]>> {
  const path = join(folder, 'measures.csv');
  const values = new Map<string, (number | null)[]>();
  await readRows(path, (row) => {
    const run = textIn(row['run']);
    if (runs.has(run) && metrics.every(({ column }) => row[column] !== undefined))
      values.set(
        run,
        metrics.map(({ column }) => numberIn(row[column])).map((one) => one && rounded(one)),
      );
    return values.size < runs.size;
  });
  if (values.size === runs.size) return values;
  throw new ViewError(
    `${path} lacks runs or columns that study.json lists; repeat the study's command, which reuses the stored runs`,
  );
}
