/** The stopping rule behind `--until-width`. It depends only on the results of the first seeds, never on timing. */
import { estimateMetric, matchesWord } from './analysis.ts';
import { labelOf, type Metric } from './metric.ts';
import { listMetrics, type VariantResults } from './results.ts';
import type { Estimate, IntervalMethod } from './statistics.ts';
import { findBaselines, StudyError, type RunLabel } from './variant.ts';

export interface WidthTarget {
  /** A metric's name, with or without its unit, or a part of the name that no other metric has. */
  readonly metric: string;
  /** The largest acceptable distance between an interval's limits, in the metric's unit. */
  readonly width: number;
  readonly maxSeeds: number;
  readonly intervals?: IntervalMethod | undefined;
}

/** The result of comparing a study's intervals with the target. */
export interface Precision {
  readonly metric: string;
  readonly width: number;
  readonly maxSeeds: number;
  /** The number of seeds at this check. */
  readonly seeds: number;
  /** The width of the widest interval, or null if an interval is still missing. */
  readonly widest: number | null;
  readonly isReached: boolean;
}

export const DEFAULT_MAX_SEEDS = 1_000;

/** With fewer seeds, a study would too often stop because it has underestimated the variance. */
export const MIN_SEEDS = 20;

/** If this many runs agree, fewer than 5 % of all runs differ from them, with 95 % confidence. */
const ALIKE_SEEDS = 60;

const GROWTH = 1.25;

/** An interval from fewer values is too unreliable to stop on. A run may have no value for a metric. */
const MIN_VALUES = 10;

/** Returns the number of seeds at the next check, which is a quarter more. */
export function nextCheck(seeds: number, maxSeeds: number): number {
  return Math.min(maxSeeds, Math.ceil(GROWTH * seeds));
}

/** Checks the intervals of the target's metric: each variant's mean, and its difference from its baseline. */
export function checkPrecision(
  labels: readonly RunLabel[],
  results: readonly VariantResults[],
  { metric: word, width, maxSeeds, intervals }: WidthTarget,
): Precision {
  const metric = findMetric(listMetrics(results), word);
  const widestOf = (seeds: number): number => {
    const first = results.map((runs) => runs.slice(0, seeds));
    const bases = findBaselines(labels);
    const estimates = estimateMetric(bases, first, metric, intervals).flatMap(({ measure, difference }, i) =>
      bases[i] === i ? [measure] : [measure, difference],
    );
    return estimates.reduce((most, one) => Math.max(most, widthOf(one)), 0);
  };
  const seeds = results[0].length;
  const widest = widestOf(seeds);
  return {
    metric: metric.name,
    width,
    maxSeeds,
    seeds,
    widest: Number.isFinite(widest) ? widest : null,
    // Stopping at the first narrow interval would favour samples whose variance is low by chance.
    isReached: widest <= width && (seeds === maxSeeds || widestOf(Math.floor(seeds / GROWTH)) <= width),
  };
}

function widthOf(estimate: Estimate | null): number {
  if (estimate === null) return Infinity;
  if (estimate.interval === null) return estimate.count >= ALIKE_SEEDS ? 0 : Infinity;
  return estimate.count < MIN_VALUES ? Infinity : estimate.interval[1] - estimate.interval[0];
}

function findMetric(metrics: readonly Metric[], word: string): Metric {
  const exact = metrics.filter((metric) =>
    [metric.name, labelOf(metric)].some((name) => name === word || name.split(', ')[0] === word),
  );
  const found = exact.length > 0 ? exact : metrics.filter((metric) => matchesWord(metric, word));
  // `surplus` means that of everyone, and not `poorest consumer surplus`.
  const general = found.find(({ name }) => found.every((other) => other.name.endsWith(name)));
  if (general !== undefined) return general;
  const names = (found.length > 0 ? found : metrics).map(labelOf).join('; ');
  throw new StudyError(
    `${found.length > 0 ? 'several metrics match' : 'no metric matches'} "${word}"; name one of these: ${names}`,
  );
}
