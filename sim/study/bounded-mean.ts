/**
 * Gaffke's confidence limits for the mean of a bounded variable, which assume nothing about its distribution.
 *
 * To find the upper limit, add the largest possible value to the sample, and average the values with uniformly random
 * (flat Dirichlet) weights. The limit is a quantile of that average. The added value stands for an extreme run that the
 * sample may have missed. If every value is 0 or 1, the limits are those of Clopper and Pearson.
 */
import { normalTail } from './distributions.ts';

export type Range = readonly [low: number, high: number];

/** Larger samples use an approximation, because the exact calculation takes quadratic time. */
const MAX_EXACT = 100;

/** Returns the interval that misses the mean with probability `alpha` / 2 on each side. */
export function boundedInterval(values: readonly number[], [low, high]: Range, alpha: number): Range {
  return [0 - upperLimit(negated([...values, low]), alpha / 2), upperLimit([...values, high], alpha / 2)];
}

/** Returns the two-sided p-value for a mean of 0. It is below `alpha` if and only if the interval excludes 0. */
export function boundedPValue(values: readonly number[], [low, high]: Range): number {
  return Math.min(1, 2 * tailOf([...values, high])(0), 2 * tailOf(negated([...values, low]))(0));
}

function negated(values: readonly number[]): number[] {
  return values.map((value) => -value);
}

/** Finds by bisection the value that the weighted average exceeds with the given probability. */
function upperLimit(points: readonly number[], probability: number): number {
  const { length } = points;
  const largest = points.at(-1)!;
  if (points.every((point) => point === largest)) return largest;
  const mean = points.reduce((sum, point) => sum + point, 0) / length;
  const variance = points.reduce((sum, point) => sum + (point - mean) ** 2, 0) / length / (length + 1);
  const tail = tailOf(points);
  // Chebyshev's inequality bounds the search.
  let low = mean;
  let high = Math.min(largest, mean + Math.sqrt(variance / probability));
  for (let i = 0; i < 26; i++) {
    const middle = (low + high) / 2;
    if (tail(middle) > probability) low = middle;
    else high = middle;
  }
  return high;
}

/**
 * Returns a function that gives the probability that the weighted average is at least `limit`. Dirichlet weights are
 * normalised exponential variables E, so this is the probability that the sum of E × (point − limit) is not negative.
 */
function tailOf(points: readonly number[]): (limit: number) => number {
  if (points.length <= MAX_EXACT + 1) return (limit) => exactTail(points.map((point) => point - limit));
  const counts = new Map<number, number>();
  for (const point of points) counts.set(point, (counts.get(point) ?? 0) + 1);
  const distinct = [...counts.keys()];
  const repeats = [...counts.values()];
  return (limit) =>
    saddlepointTail(
      distinct.map((point) => point - limit),
      repeats,
    );
}

/** Treats the positive and the negative terms as two sequences of exponential delays, and asks which ends later. */
function exactTail(terms: readonly number[]): number {
  const negative = terms.filter((term) => term < 0);
  // Entry k is the probability that the positive terms so far outlast the first k negative terms.
  const outlasts = [1, ...negative.map(() => 0)];
  for (const term of terms)
    for (let k = 1; term > 0 && k < outlasts.length; k++) {
      const other = -negative[k - 1];
      outlasts[k] = (term * outlasts[k - 1] + other * outlasts[k]) / (term + other);
    }
  return outlasts.at(-1)!;
}

/** Barndorff-Nielsen's saddlepoint approximation of the same probability. `repeats` counts each term. */
function saddlepointTail(terms: readonly number[], repeats: readonly number[]): number {
  const least = terms.reduce((a, b) => Math.min(a, b));
  const most = terms.reduce((a, b) => Math.max(a, b));
  if (least >= 0 || most <= 0) return least >= 0 ? 1 : 0;
  // Newton's method, with bisection as a fallback, finds the minimum of the cumulant generating function.
  let low = 1 / least;
  let high = 1 / most;
  let s = 0;
  let curvature = 0;
  for (let i = 0; i < 200; i++) {
    let slope = 0;
    curvature = 0;
    for (let j = 0; j < terms.length; j++) {
      const tilted = terms[j] / (1 - s * terms[j]);
      slope += repeats[j] * tilted;
      curvature += repeats[j] * tilted * tilted;
    }
    if (slope * slope < 1e-16 * curvature) break;
    if (slope > 0) high = s;
    else low = s;
    const next = s - slope / curvature;
    s = next > low && next < high ? next : (low + high) / 2;
  }
  const deviance = 2 * terms.reduce((sum, term, j) => sum + repeats[j] * Math.log1p(-s * term), 0);
  // The formula divides by zero at the centre of the distribution.
  if (deviance < 1e-8) return 0.5;
  const root = Math.sign(s) * Math.sqrt(deviance);
  return normalTail(root + Math.log((s * Math.sqrt(curvature)) / root) / root);
}
