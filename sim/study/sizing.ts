/** Finds the smallest fleet that meets the latency objective, in a study that varies a number of compute nodes. */
import { groups } from 'd3-array';
import { combineAdvice, formatTime, type LengthAdvice } from '../base/run-times.ts';
import { hasCancellations } from '../people/users/demand-totals.ts';
import type { Metric } from './metric.ts';
import type { VariantResults } from './results.ts';
import { ALPHA, type Estimate } from './statistics.ts';
import { StudyError } from './variant.ts';
import { findTraceUse, type AnalysedVariant } from './variation.ts';
import { hasInvalidRun } from './warnings.ts';

const DEFAULT_GOAL = 99;
/** The normal quantile of a 95 % interval. */
const Z = 1.96;

/** The second is used only if the analysis has dropped the first, because both are equal in every run. */
const SHARES = ['demand within objective, %', 'within objective, %'];
/** Replaces them if users cancel requests. */
export const NET_SHARE = 'net demand within objective, %';

/** The kinds of warning whose runs may flatter a fleet. Refused prompts and failed streams count as misses, so they cannot. */
const FLATTERING = ['partial-trace', 'answers-cut', 'too-short', 'overloaded'] as const;

/** A reason why an answer is only provisional. */
export type Doubt = (typeof FLATTERING)[number] | 'few-requests' | 'no-margin';

type ShareEstimate = Estimate & { readonly denominator?: number };

export interface Fleet {
  /** The value of the setting that holds the fleet's size. */
  readonly size: number;
  /** The index of its variant. */
  readonly variant: number;
  /** The name of the metric that must reach the goal in that variant. */
  readonly metric: string;
  /** Whether the mean reaches the goal. Null if no run had a value, or if the figures are invalid. */
  readonly meetsGoal: boolean | null;
  /** Set if one of its runs has a warning of type `invalid`. */
  readonly isInvalid?: true;
  /** False if the seeds or the requests are too few to tell on which side of the goal the share is. */
  readonly isClear: boolean;
  /** The number of measured requests in all runs. With a trace it is that of one run, because all runs share the trace. */
  readonly requests: number;
  /** The least number of requests with which this share would show that the goal is met. Null unless it exceeds the goal. */
  readonly requestsNeeded: number | null;
  /** The kinds of warning that its runs gave. */
  readonly warnings: readonly string[];
}

export interface SizingAnswer {
  /** The values of the other varied settings, by path. */
  readonly settings: Readonly<Record<string, string>>;
  /** The smallest size whose mean reaches the goal, or null if none does or the answer is withheld. */
  readonly smallest: number | null;
  /** Set if a fleet has invalid figures, and no smaller one reaches the goal. */
  readonly isWithheld?: true;
  /** The smallest size that clearly reaches the goal, without any doubt. Null if none does. */
  readonly smallestClear: number | null;
  /** The reasons why the runs may flatter the smallest fleet, which make the answer provisional. Empty without such a fleet. */
  readonly doubts: readonly Doubt[];
  /** The fleets that were tried, from the smallest to the largest. */
  readonly fleets: readonly Fleet[];
}

/** Durations as a scenario states them, e.g. `13min`. */
interface AdvisedTimes {
  /** Absent if the warm-up is long enough. */
  readonly warmUp?: string;
  readonly until: string;
  readonly duration: string;
}

export interface Sizing {
  /** The path of the setting that holds the fleet's size. */
  readonly setting: string;
  /** The name of the metric that must reach the goal. A variant without cancellations has no net share; see its fleet. */
  readonly metric: string;
  /** In percent. */
  readonly goal: number;
  /** One answer for each combination of the other varied settings. */
  readonly answers: readonly SizingAnswer[];
  /** Times that are long enough for all runs. Present if any run was too short. */
  readonly advisedTimes?: AdvisedTimes;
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

/** Returns the group or cluster of a metric, or '' for a total. */
export function scopeOf(metric: string): string {
  return metric.slice(0, Math.max(0, metric.lastIndexOf(': ')));
}

export function isObjectiveShare({ name }: Pick<Metric, 'name'>): boolean {
  return name.endsWith(SHARES[1]);
}

/** A fleet is judged against the goal. Showing whether it differs significantly from the smallest one would only mislead. */
export function isJudgedByGoal(sizing: Sizing | undefined, metric: Metric): boolean {
  return sizing !== undefined && isObjectiveShare(metric);
}

function listScopes(metrics: readonly Pick<Metric, 'name'>[]): string[] {
  return [...new Set(metrics.filter(isObjectiveShare).map(({ name }) => scopeOf(name)))];
}

function findShare(
  metrics: readonly Pick<Metric, 'name'>[],
  scope: string,
  isNet: boolean,
): string | undefined {
  return (isNet ? [NET_SHARE, ...SHARES] : SHARES)
    .map((name) => (scope === '' ? name : `${scope}: ${name}`))
    .find((name) => metrics.some((one) => one.name === name));
}

/** Returns the names of the shares that divide a fleet's total among groups and clusters. Empty if it was sized for a part. */
export function listPartShares(metrics: readonly Pick<Metric, 'name'>[], { metric }: Fleet): string[] {
  if (scopeOf(metric) !== '') return [];
  if (metric === NET_SHARE)
    return metrics.map(({ name }) => name).filter((name) => name.endsWith(`: ${metric}`));
  return listScopes(metrics).flatMap((scope) =>
    scope === '' ? [] : (findShare(metrics, scope, false) ?? []),
  );
}

/** Returns '' for all requests, unless the user selected only the share of a group or a cluster. */
function chooseScope(selected: readonly Metric[]): string {
  const scopes = listScopes(selected);
  return scopes.includes('') ? '' : (scopes[0] ?? '');
}

/**
 * Returns the number of requests at which the Wilson interval of `share` just excludes the goal. That interval assumes
 * independent requests. Misses come in bursts, so this number is necessary, but the seeds must also agree.
 */
function countNeededRequests(share: number, goal: number): number | null {
  if (share <= goal) return null;
  return Math.ceil((Z ** 2 * goal * (100 - goal)) / (share - goal) ** 2);
}

function hasEnoughRequests({
  requests,
  requestsNeeded,
}: Pick<Fleet, 'requests' | 'requestsNeeded'>): boolean {
  return requestsNeeded !== null && requests >= requestsNeeded;
}

function judge(
  estimate: ShareEstimate | null,
  goal: number,
  isTraced: boolean,
): Pick<Fleet, 'meetsGoal' | 'isClear' | 'requests' | 'requestsNeeded'> {
  if (estimate === null) return { meetsGoal: null, isClear: false, requests: 0, requestsNeeded: null };
  const { mean, interval, isAlike, count, denominator = 0 } = estimate;
  const sample = {
    requests: Math.round(isTraced ? denominator / count : denominator),
    requestsNeeded: countNeededRequests(mean, goal),
  };
  const doSeedsAgree = interval === null ? isAlike : interval[0] >= goal || interval[1] < goal;
  if (mean >= goal) return { meetsGoal: true, isClear: doSeedsAgree && hasEnoughRequests(sample), ...sample };
  // By Markov's inequality, a fleet that meets the goal misses this often with a probability below ALPHA, even in one run.
  const isFarBelow = ALPHA * (100 - mean) > 100 - goal;
  return { meetsGoal: false, isClear: doSeedsAgree || isFarBelow, ...sample };
}

export function listFlatteringWarnings({ warnings }: Fleet): Doubt[] {
  return FLATTERING.filter((kind) => warnings.includes(kind));
}

/** `fleet` must reach the goal. */
function listDoubts(fleet: Fleet): Doubt[] {
  const flattering = listFlatteringWarnings(fleet);
  if (hasEnoughRequests(fleet)) return flattering;
  return [...flattering, fleet.requestsNeeded === null ? 'no-margin' : 'few-requests'];
}

/** `measures` has each variant's estimates. Returns undefined without an objective or a varied fleet size. */
export function sizeFleet(
  variants: readonly AnalysedVariant[],
  results: readonly VariantResults[],
  measures: readonly Readonly<Record<string, ShareEstimate | null>>[],
  { metrics, selected }: Readonly<Record<'metrics' | 'selected', readonly Metric[]>>,
  goal = DEFAULT_GOAL,
): Sizing | undefined {
  const scope = chooseScope(selected);
  const metric = findShare(metrics, scope, true);
  if (metric === undefined) return undefined;
  const setting = findFleetSetting(variants);
  if (setting === undefined) return undefined;
  const shares = variants.map(
    ({ scenario }) =>
      findShare(metrics, scope, scenario !== undefined && hasCancellations(scenario)) ?? metric,
  );
  const isTraced = findTraceUse(variants) !== undefined;
  const warnings = results.map((runs) => runs.flatMap((run) => run?.warnings ?? []));
  const invalid = results.map(hasInvalidRun);
  const answers = setting.series.map((indexes): SizingAnswer => {
    const fleets = indexes.map((variant): Fleet => ({
      size: Number(variants[variant].settings[setting.path]),
      variant,
      metric: shares[variant],
      ...judge(invalid[variant] ? null : measures[variant][shares[variant]], goal, isTraced),
      ...(invalid[variant] && { isInvalid: true }),
      warnings: [...new Set(warnings[variant].map(({ kind }) => kind))],
    }));
    const deciding = fleets.find(({ meetsGoal, isInvalid }) => meetsGoal === true || isInvalid);
    const chosen = deciding?.isInvalid ? undefined : deciding;
    const clear =
      chosen && fleets.find((one) => one.meetsGoal && one.isClear && listDoubts(one).length === 0);
    const { settings } = variants[indexes[0]];
    return {
      settings: Object.fromEntries(setting.otherPaths.map((path) => [path, settings[path]])),
      smallest: chosen?.size ?? null,
      ...(deciding?.isInvalid && { isWithheld: true }),
      smallestClear: clear?.size ?? null,
      doubts: chosen === undefined ? [] : listDoubts(chosen),
      fleets,
    };
  });
  const advice = combineAdvice(warnings.flat().flatMap((one) => one.advice ?? []));
  return {
    setting: setting.path,
    metric,
    goal,
    answers,
    ...(advice && { advisedTimes: formatTimes(advice) }),
  };
}

function formatTimes({ warmUpUs, untilUs, durationUs }: LengthAdvice): AdvisedTimes {
  return {
    ...(warmUpUs !== undefined && { warmUp: formatTime(warmUpUs) }),
    until: formatTime(untilUs),
    duration: formatTime(durationUs),
  };
}
