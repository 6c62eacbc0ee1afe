/** Percentiles by the nearest-rank method, which always picks one of the measured values. */

/** Absorbs rounding errors: in floating point, 0.07 * 100 is slightly above 7. */
const RANK_TOLERANCE = 1e-9;

/** Returns the position, from 1, of a percentile among `count` sorted values. */
export function rankOf(count: number, share: number): number {
  return Math.max(1, Math.ceil(share * count - RANK_TOLERANCE));
}

/** Returns the last item of the shortest prefix that holds `share` (0 to 1) of a sorted list, or null if the list is empty. */
export function quantileOfSorted<T>(sorted: ArrayLike<T>, share: number): T | null {
  return sorted[rankOf(sorted.length, share) - 1] ?? null;
}

/** Like `quantileOfSorted`, for numbers in any order. Returns NaN if there are none. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((left, right) => left - right);
  return quantileOfSorted(sorted, share) ?? NaN;
}

/** Averages the middle values from both ends, so that an estimate from two measurements is not simply the lower one. */
export function median(values: readonly number[]): number {
  const negated = values.map((value) => -value);
  return (quantile(values, 0.5) - quantile(negated, 0.5)) / 2;
}
