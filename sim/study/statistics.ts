export interface Estimate {
  readonly count: number;
  readonly mean: number;
  /** Half the width of the 95 % confidence interval, by Student's t; null for a single run. */
  readonly margin: number | null;
  /** The confidence interval, clipped to the possible values. Null for a single run, or if all runs gave the same value. */
  readonly interval: Range | null;
  /** True if there are several runs and all gave the same value. The margin is then 0, which does not make the mean exact. */
  readonly isAlike: boolean;
  readonly least: number;
  readonly most: number;
}

export type Range = readonly [low: number, high: number];

const UNBOUNDED: Range = [-Infinity, Infinity];

/** Values that differ by less than this fraction differ only by floating-point rounding. */
const ROUNDING = 1e-12;

/**
 * Returns the mean of runs with different seeds and its 95 % confidence interval, or null if there are no values.
 * @param possible the values that the measure can take, e.g. 0 to 100 for a percentage
 */
export function estimate(values: readonly number[], possible: Range = UNBOUNDED): Estimate | null {
  const count = values.length;
  if (count === 0) return null;
  const mean = values.reduce((sum, value) => sum + value, 0) / count;
  // Spreading the values into Math.min would overflow the stack in a large study.
  const least = values.reduce((left, right) => Math.min(left, right));
  const most = values.reduce((left, right) => Math.max(left, right));
  if (count === 1) return { count, mean, margin: null, interval: null, isAlike: false, least, most };
  if (most - least <= ROUNDING * Math.abs(mean))
    return { count, mean, margin: 0, interval: null, isAlike: true, least, most };
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
  const margin = criticalT(count - 1) * Math.sqrt(squares / (count - 1) / count);
  const interval = [Math.max(possible[0], mean - margin), Math.min(possible[1], mean + margin)] as const;
  return { count, mean, margin, interval, isAlike: false, least, most };
}

/** Estimates `second − first` from runs that are paired by seed. `possible` is the range of the measure, not of the difference. */
export function estimateDifference(
  first: readonly (number | null)[],
  second: readonly (number | null)[],
  possible: Range = UNBOUNDED,
): Estimate | null {
  const pairs = first.map((value, i) => [value, second[i]] as const);
  const width = possible[1] - possible[0];
  return estimate(
    pairs.flatMap(([left, right]) => (left === null || right === null ? [] : [right - left])),
    [-width, width],
  );
}

/** The fewest same-signed differences that are significant at 5 % in a two-sided sign test: 2 / 2⁶ is 3.1 %. */
const SIGN_TEST_RUNS = 6;

/** Returns true if a difference is significant at 5 %. Student's t needs variance, so identical differences get a sign test. */
export function isSignificant({ count, mean, margin, isAlike }: Estimate): boolean {
  return margin !== null && Math.abs(mean) > margin && (!isAlike || count >= SIGN_TEST_RUNS);
}

/** Returns the two-sided 95 % critical value of Student's t, by bisection. */
function criticalT(freedom: number): number {
  let [low, high] = [0, 16];
  for (let i = 0; i < 60; i++) {
    const middle = (low + high) / 2;
    if (probabilityWithin(middle, freedom) < 0.95) low = middle;
    else high = middle;
  }
  return high;
}

/** Returns P(|T| ≤ t) for Student's t with integer degrees of freedom (Abramowitz and Stegun 26.7.3 and 26.7.4). */
function probabilityWithin(t: number, freedom: number): number {
  const sine = t / Math.sqrt(freedom + t * t);
  const cosine = Math.sqrt(freedom / (freedom + t * t));
  const isOdd = freedom % 2 === 1;
  let [sum, term] = [0, 1];
  for (let n = isOdd ? 3 : 2; n <= freedom; n += 2) {
    sum += term;
    term *= (cosine * cosine * (n - 1)) / n;
  }
  return isOdd ? (2 / Math.PI) * (Math.asin(sine) + sine * cosine * sum) : sine * sum;
}
