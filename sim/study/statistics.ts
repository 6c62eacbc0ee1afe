/** Confidence intervals and tests. Each run is one observation, because events within a run are correlated. */
import { boundedInterval, boundedPValue, type Range } from './bounded-mean.ts';
import { studentQuantile, studentTail } from './distributions.ts';
import type { Bounds } from './metric.ts';

export const ALPHA = 0.05;

/**
 * The interval for a metric with a lower and an upper bound, such as a proportion. `bounded` is distribution-free, `t`
 * is Student's t, and `auto` leaves the choice to `chooseMethods`. Other metrics always use `t`.
 */
export type IntervalMethod = 'auto' | 'bounded' | 't';

export interface Estimate {
  /** The number of runs, or pairs of runs, that had a value. */
  readonly count: number;
  readonly mean: number;
  /** The interval lies within `mean ± margin`. For Student's t, this is its half-width before clipping. Null for a single run. */
  readonly margin: number | null;
  /** The 95 % confidence interval. Null for a single run, and for Student's t if all runs gave the same value. */
  readonly interval: Range | null;
  readonly method: 'bounded' | 't';
  /** True if there are several runs and all gave the same value, which does not make the mean exact. */
  readonly isAlike: boolean;
  readonly least: number;
  readonly most: number;
}

export interface PairedEstimate extends Estimate {
  /** The two-sided p-value for a mean difference of 0, or null if no test is possible. */
  readonly p: number | null;
}

const UNBOUNDED: Bounds = [null, null];

/** Values that differ by less than this fraction differ only by floating-point rounding. */
const ROUNDING = 1e-12;

/** The methods of one metric, which apply to every variant. */
export type Methods = Readonly<Record<'means' | 'differences', Estimate['method']>>;

/**
 * Chooses a metric's methods from the values of all variants. Means are distribution-free if any variant is near a
 * bound. Differences are distribution-free only for a rare event: in every variant, most runs lie exactly on a bound.
 */
export function chooseMethods(
  variants: readonly (readonly (number | null)[])[],
  bounds: Bounds,
  asked: IntervalMethod = 'auto',
): Methods {
  const [low, high] = rangeOf(bounds);
  if (!Number.isFinite(high - low)) return { means: 't', differences: 't' };
  if (asked !== 'auto') return { means: asked, differences: asked };
  const samples = variants.map((all) => all.filter((one) => one !== null)).filter(({ length }) => length > 1);
  const isNearBound = (values: readonly number[]): boolean => {
    const mean = meanOf(values);
    return Math.min(mean - low, high - mean) < Math.max(0.01 * (high - low), 3 * deviationOf(values, mean));
  };
  const isOnBound = (values: readonly number[]): boolean =>
    2 * values.filter((value) => value === low || value === high).length > values.length;
  if (!samples.some(isNearBound)) return { means: 't', differences: 't' };
  return { means: 'bounded', differences: samples.every(isOnBound) ? 'bounded' : 't' };
}

/** Returns the mean of runs with different seeds and its confidence interval, or null if there are no values. */
export function estimate(
  values: readonly number[],
  bounds: Bounds = UNBOUNDED,
  method: IntervalMethod = 'auto',
): Estimate | null {
  return estimateBy(chooseMethods([values], bounds, method).means, values, rangeOf(bounds));
}

/** Estimates `second − first` from runs that are paired by seed. `bounds` are those of the metric, not of the difference. */
export function estimateDifference(
  first: readonly (number | null)[],
  second: readonly (number | null)[],
  bounds: Bounds = UNBOUNDED,
  method: IntervalMethod = 'auto',
): PairedEstimate | null {
  const differences = subtractPairs(first, second);
  const [low, high] = rangeOf(bounds);
  const range = [low - high, high - low] as const;
  const result = estimateBy(chooseMethods([first, second], bounds, method).differences, differences, range);
  return result === null ? null : { ...result, p: pValueOf(result, differences, range) };
}

export function subtractPairs(
  first: readonly (number | null)[],
  second: readonly (number | null)[],
): number[] {
  return first.flatMap((one, i) => (one === null || second[i] === null ? [] : second[i] - one));
}

/** The number of runs with a rare event from which Student's t is nearly reliable. */
const ENOUGH_EVENTS = 10;

/** Returns the number of seeds that would show a sparse event often enough, with a margin for chance. Returns 0 if it is not sparse. */
export function suggestSeeds(values: readonly number[], usual: number): number {
  if (!isSparse(values, usual)) return 0;
  return (
    10 *
    Math.ceil((2 * ENOUGH_EVENTS * values.length) / values.filter((value) => value !== usual).length / 10)
  );
}

/** True if the values depart from `usual` in fewer than ten runs and in a minority, so that a few runs decide the mean. */
function isSparse(values: readonly number[], usual: number): boolean {
  const { length } = values.filter((value) => value !== usual);
  return length > 0 && length < ENOUGH_EVENTS && 2 * length < values.length;
}

function rangeOf([low, high]: Bounds): Range {
  return [low ?? -Infinity, high ?? Infinity];
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function deviationOf(values: readonly number[], mean: number): number {
  return Math.sqrt(values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (values.length - 1));
}

function estimateBy(method: Estimate['method'], values: readonly number[], range: Range): Estimate | null {
  const count = values.length;
  if (count === 0) return null;
  const mean = meanOf(values);
  // Spreading the values into Math.min would overflow the stack in a large study.
  const least = values.reduce((left, right) => Math.min(left, right));
  const most = values.reduce((left, right) => Math.max(left, right));
  const isAlike = count > 1 && most - least <= ROUNDING * Math.abs(mean);
  const result = (margin: number | null, interval: Range | null): Estimate => ({
    count,
    mean,
    margin,
    interval,
    method,
    isAlike,
    least,
    most,
  });
  if (count === 1) return result(null, null);
  if (method === 'bounded') {
    const interval = boundedInterval(values, range, ALPHA);
    return result(Math.max(mean - interval[0], interval[1] - mean), interval);
  }
  if (isAlike) return result(0, null);
  const margin = (studentQuantile(count - 1, 1 - ALPHA / 2) * deviationOf(values, mean)) / Math.sqrt(count);
  return result(margin, [Math.max(range[0], mean - margin), Math.min(range[1], mean + margin)]);
}

function pValueOf({ count, mean, method, isAlike }: Estimate, values: number[], range: Range): number | null {
  if (count === 1) return null;
  if (method === 'bounded') return boundedPValue(values, range);
  // Student's t needs variance, so identical differences get a sign test, which ignores zeros.
  if (isAlike) return mean === 0 ? null : 2 ** (1 - count);
  return 2 * studentTail(count - 1, (Math.abs(mean) * Math.sqrt(count)) / deviationOf(values, mean));
}

/**
 * Widens an estimate from runs that each resample one trace. Their standard deviation estimates the error of the trace
 * itself as a sample of the traffic, and more seeds do not reduce that error. A p-value grows accordingly.
 */
export function withTraceError<E extends Estimate & { readonly p?: number | null }>(
  known: E,
  values: readonly number[],
  bounds: Bounds,
): E {
  const { count, mean, interval, isAlike, p } = known;
  if (interval === null || isAlike) return known;
  const [low, high] = rangeOf(bounds);
  const [least, most] = p === undefined ? [low, high] : [low - high, high - low];
  const error = deviationOf(values, mean) * Math.sqrt(1 + 1 / count);
  const margin = studentQuantile(count - 1, 1 - ALPHA / 2) * error;
  return {
    ...known,
    margin: Math.max(margin, known.margin!),
    interval: [
      Math.max(least, Math.min(interval[0], mean - margin)),
      Math.min(most, Math.max(interval[1], mean + margin)),
    ],
    ...(typeof p === 'number' && { p: Math.max(p, 2 * studentTail(count - 1, Math.abs(mean) / error)) }),
  };
}

/** Returns Holm's adjusted p-values. Rejecting those below a level limits the chance of any false rejection to that level. */
export function adjustByHolm(pValues: readonly number[]): number[] {
  const adjusted = [...pValues];
  let largest = 0;
  for (const [rank, i] of [...pValues.keys()].sort((a, b) => pValues[a] - pValues[b]).entries())
    adjusted[i] = largest = Math.min(1, Math.max(largest, (pValues.length - rank) * pValues[i]));
  return adjusted;
}
