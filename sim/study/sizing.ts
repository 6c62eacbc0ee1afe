/** Finds the smallest fleet that meets the latency objective, in a study that varies a number of compute nodes. */
import { groups } from 'd3-array';
import type { Metric } from './metric.ts';
import type { Estimate } from './statistics.ts';
import { StudyError } from './variant.ts';
import type { AnalysedVariant } from './variation.ts';

const DEFAULT_GOAL = 99;

/** The second is used only if the analysis has dropped the first, because both are equal in every run. */
const SHARES = ['demand within objective, %', 'within objective, %'];

export interface Fleet {
  /** The value of the setting that holds the fleet's size. */
  readonly size: number;
  /** The index of its variant. */
  readonly variant: number;
  /** Whether the mean reaches the goal. Null if no run had a value. */
  readonly meetsGoal: boolean | null;
  /** False if the confidence interval has values on both sides of the goal, or if fewer than two runs had a value. */
  readonly isClear: boolean;
}

export interface SizingAnswer {
  /** The values of the other varied settings, by path. */
  readonly settings: Readonly<Record<string, string>>;
  /** The smallest size whose mean reaches the goal, or null if none does. */
  readonly smallest: number | null;
  /** The smallest size whose whole confidence interval reaches the goal, or null if none does. */
  readonly smallestClear: number | null;
  /** The fleets that were tried, from the smallest to the largest. */
  readonly fleets: readonly Fleet[];
}

export interface Sizing {
  /** The path of the setting that holds the fleet's size. */
  readonly setting: string;
  /** The name of the metric that must reach the goal. */
  readonly metric: string;
  /** In percent. */
  readonly goal: number;
  /** One answer for each combination of the other varied settings. */
  readonly answers: readonly SizingAnswer[];
}

interface FleetSetting {
  readonly path: string;
  readonly otherPaths: readonly string[];
  /** The indexes of variants that differ only in this setting, ordered by its value. */
  readonly series: readonly (readonly number[])[];
}

/** Returns the first varied setting whose values are whole numbers, and which adds compute nodes as it rises. */
function findFleetSetting(variants: readonly AnalysedVariant[]): FleetSetting | undefined {
  const varied = [...new Set(variants.flatMap(({ settings }) => Object.keys(settings)))].filter((path) =>
    variants.some(({ settings }) => settings[path] !== variants[0].settings[path]),
  );
  const countNodes = (i: number): number =>
    variants[i].scenario?.nodes.filter(({ compute }) => compute !== null).length ?? 0;
  for (const path of varied) {
    if (!variants.every(({ settings }) => /^\d+$/.test(settings[path]))) continue;
    const otherPaths = varied.filter((other) => other !== path);
    const sizeOf = (i: number): number => Number(variants[i].settings[path]);
    const series = groups(
      variants.keys(),
      (i) => JSON.stringify(otherPaths.map((other) => variants[i].settings[other])),
      sizeOf,
    ).map(([, bySize]) => bySize.sort(([a], [b]) => a - b).map(([, [first]]) => first));
    const steps = series.flatMap((one) => one.slice(1).map((i, at) => countNodes(i) - countNodes(one[at])));
    // In a sampled design, most rows have no partner that differs only in this setting.
    if (2 * steps.length >= series.length && steps.every((step) => step > 0))
      return { path, otherPaths, series };
  }
  return undefined;
}

/** Throws StudyError if a goal is given but cannot take effect. */
export function checkGoal(variants: readonly AnalysedVariant[], goal: number | undefined): void {
  if (goal === undefined) return;
  const hasObjective = variants.some(
    ({ scenario }) =>
      scenario !== undefined &&
      scenario.aggregate === undefined &&
      [scenario, ...scenario.workloads].some(({ objective }) => objective !== undefined),
  );
  if (!hasObjective)
    throw new StudyError(
      'a goal needs a message-level scenario with a latency objective; add e.g. "objective: { latency: 10s }", or omit the goal',
    );
  if (findFleetSetting(variants) === undefined)
    throw new StudyError(
      'a goal needs a varied number of compute nodes; vary e.g. clusters.site.nodes.server.count=1..4, or omit the goal',
    );
}

export function isObjectiveShare({ name }: Metric): boolean {
  return name.endsWith(SHARES[1]);
}

/** Returns the share of all requests, unless the user selected only that of a group or a cluster. */
function chooseShare(metrics: readonly Metric[], selected: readonly Metric[]): Metric | undefined {
  const shares = selected.filter(isObjectiveShare);
  if (shares.length > 0 && !shares.some(({ name }) => SHARES.includes(name))) return shares[0];
  return SHARES.map((name) => metrics.find((one) => one.name === name)).find(Boolean);
}

function judge(estimate: Estimate | null, goal: number): Pick<Fleet, 'meetsGoal' | 'isClear'> {
  if (estimate === null) return { meetsGoal: null, isClear: false };
  const { mean, interval, isAlike } = estimate;
  return {
    meetsGoal: mean >= goal,
    isClear: interval === null ? isAlike : interval[0] >= goal || interval[1] < goal,
  };
}

/** `measures` has each variant's estimates. Returns undefined without an objective or a varied fleet size. */
export function sizeFleet(
  variants: readonly AnalysedVariant[],
  measures: readonly Readonly<Record<string, Estimate | null>>[],
  { metrics, selected }: Readonly<Record<'metrics' | 'selected', readonly Metric[]>>,
  goal = DEFAULT_GOAL,
): Sizing | undefined {
  const share = chooseShare(metrics, selected);
  const setting = share && findFleetSetting(variants);
  if (share === undefined || setting === undefined) return undefined;
  const answers = setting.series.map((indexes): SizingAnswer => {
    const fleets = indexes.map((variant) => ({
      size: Number(variants[variant].settings[setting.path]),
      variant,
      ...judge(measures[variant][share.name], goal),
    }));
    const { settings } = variants[indexes[0]];
    return {
      settings: Object.fromEntries(setting.otherPaths.map((path) => [path, settings[path]])),
      smallest: fleets.find(({ meetsGoal }) => meetsGoal)?.size ?? null,
      smallestClear: fleets.find(({ meetsGoal, isClear }) => meetsGoal && isClear)?.size ?? null,
      fleets,
    };
  });
  return { setting: setting.path, metric: share.name, goal, answers };
}
