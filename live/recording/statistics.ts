/** Summaries of measurements. Every list must have at least one value. */
import { median, quantile } from '../../core/kernel/quantile.ts';

export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

/** Returns `steps + 1` evenly spaced quantiles. The last is lowered to preserve the mean, which dampens outliers. */
export function quantileTable(values: readonly number[], steps: number): number[] {
  const table = Array.from({ length: steps + 1 }, (_, i) => quantile(values, i / steps));
  const others = sumOf(table.slice(0, -1)) - table[0]! / 2;
  const last = 2 * ((steps * sumOf(values)) / values.length - others);
  table[steps] = Math.max(table[steps - 1]!, Math.min(table[steps]!, last));
  return table;
}

export interface Job {
  readonly contextTokens: number;
  readonly generatedTokens: number;
  readonly computedUs: number;
}

/** The simulator's model of compute time. */
export interface ServiceTime {
  readonly fixedUs: number;
  readonly contextTokenUs: number;
  readonly generatedTokenUs: number;
}

export function predictUs(time: ServiceTime, job: Omit<Job, 'computedUs'>): number {
  return time.fixedUs + time.contextTokenUs * job.contextTokens + time.generatedTokenUs * job.generatedTokens;
}

/** Fits non-negative terms by least squares, and scales them to the median, so that warm-up and stalls count little. */
export function fitServiceTime(jobs: readonly Job[]): ServiceTime {
  const first = leastSquares(jobs);
  const ratioOf = (time: ServiceTime, job: Job): number => job.computedUs / Math.max(1, predictUs(time, job));
  const ratios = jobs.map((job) => ratioOf(first, job));
  const limit = quantile(ratios, 0.9);
  const time = leastSquares(jobs.filter((_, i) => ratios[i]! <= limit));
  const scale = median(jobs.map((job) => ratioOf(time, job)));
  return {
    fixedUs: time.fixedUs * scale,
    contextTokenUs: time.contextTokenUs * scale,
    generatedTokenUs: time.generatedTokenUs * scale,
  };
}

const SWEEPS = 500;

/** Coordinate descent on the normal equations. Generated tokens come first, so they get the time if the terms are collinear. */
function leastSquares(jobs: readonly Job[]): ServiceTime {
  const dot = (left: number[], right: number[]): number => sumOf(left.map((value, i) => value * right[i]!));
  const columns = [
    jobs.map((job) => job.generatedTokens),
    jobs.map(() => 1),
    jobs.map((job) => job.contextTokens),
  ];
  const times = jobs.map((job) => job.computedUs);
  const gram = columns.map((left) => columns.map((right) => dot(left, right)));
  const targets = columns.map((column) => dot(column, times));
  const terms = [0, 0, 0];
  for (let sweep = 0; sweep < SWEEPS; sweep++)
    gram.forEach((row, i) => {
      if (row[i]! > 0) terms[i] = Math.max(0, terms[i]! + (targets[i]! - dot(row, terms)) / row[i]!);
    });
  return { generatedTokenUs: terms[0]!, fixedUs: terms[1]!, contextTokenUs: terms[2]! };
}
