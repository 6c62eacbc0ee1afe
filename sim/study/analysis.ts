import { labelOf, type Metric } from './metric.ts';
import { columnOf, hasNumber, listMetrics, type VariantResults } from './results.ts';
import {
  adjustByHolm,
  ALPHA,
  estimate,
  estimateDifference,
  type Estimate,
  type IntervalMethod,
  type PairedEstimate,
} from './statistics.ts';
import { findBaselines, type RunLabel } from './variant.ts';

export interface AnalysisOptions {
  /** Words that select metrics by name. Only the differences in those metrics are tested. The default is all metrics. */
  readonly metrics?: readonly string[] | undefined;
  readonly intervals?: IntervalMethod | undefined;
}

export interface MetricEstimate extends Estimate {
  /** Totals over all runs, if the metric has them. `mean` weights runs equally, so it need not equal their ratio. */
  readonly numerator?: number;
  readonly denominator?: number;
}

export interface Difference extends PairedEstimate {
  /** The p-value after Holm's correction, or null if the difference is outside the tested family. */
  readonly adjustedP: number | null;
  readonly isSignificant: boolean;
}

export interface VariantAnalysis {
  /** The index of the baseline, or the variant's own index if it has none. */
  readonly base: number;
  /** By metric name. An entry is null if no run had a value. */
  readonly measures: Readonly<Record<string, MetricEstimate | null>>;
  /** Paired differences from the baseline. Empty without a baseline. */
  readonly differences: Readonly<Record<string, Difference | null>>;
}

export interface Analysis {
  /** All metrics for which some run had a value. */
  readonly metrics: readonly Metric[];
  /** The metrics that the option `metrics` selects. Empty if it is absent or matches nothing. */
  readonly selected: readonly Metric[];
  readonly variants: readonly VariantAnalysis[];
  /** The number of tests for which the p-values were adjusted. */
  readonly familySize: number;
}

export function matchesWord(metric: Metric, word: string): boolean {
  if (metric.isDetail && !word.includes(':')) return false;
  return metric.name.includes(word) || labelOf(metric).includes(word);
}

/** Estimates every metric of every variant and its difference from the baseline, and adjusts the p-values. */
export function analyse(
  labels: readonly RunLabel[],
  results: readonly VariantResults[],
  { metrics: words = [], intervals }: AnalysisOptions = {},
): Analysis {
  const metrics = listMetrics(results).filter((metric) => hasNumber(results, metric, 'value'));
  const selected = metrics.filter((metric) => words.some((word) => matchesWord(metric, word)));
  const family: { p: number; adjustedP: number | null; isSignificant: boolean }[] = [];
  const differenceOf = (base: number, i: number, metric: Metric): Difference | null => {
    const paired = compare(results[base], results[i], metric, intervals);
    if (paired === null) return null;
    const difference = { ...paired, adjustedP: null, isSignificant: false };
    if (paired.p !== null && (selected.length === 0 ? !metric.isDetail : selected.includes(metric)))
      family.push(difference as (typeof family)[number]);
    return difference;
  };
  const variants = findBaselines(labels).map((base, i) => ({
    base,
    measures: Object.fromEntries(
      metrics.map((one) => [one.name, estimateMetric(results[i], one, intervals)]),
    ),
    differences: Object.fromEntries(
      base === i ? [] : metrics.map((one) => [one.name, differenceOf(base, i, one)]),
    ),
  }));
  for (const [i, adjustedP] of adjustByHolm(family.map(({ p }) => p)).entries())
    Object.assign(family[i], { adjustedP, isSignificant: adjustedP < ALPHA });
  return { metrics, selected, variants, familySize: family.length };
}

export function estimateMetric(
  runs: VariantResults,
  metric: Metric,
  method?: IntervalMethod,
): MetricEstimate | null {
  const present = (numbers: readonly (number | null)[]): number[] => numbers.filter((one) => one !== null);
  const result = estimate(present(columnOf(runs, metric)), metric.range, method);
  const totals = (['numerator', 'denominator'] as const).flatMap((field) => {
    const numbers = present(columnOf(runs, metric, field));
    return numbers.length === 0 ? [] : [[field, numbers.reduce((sum, one) => sum + one)] as const];
  });
  return result === null ? null : { ...result, ...Object.fromEntries(totals) };
}

export function compare(
  base: VariantResults,
  runs: VariantResults,
  metric: Metric,
  method?: IntervalMethod,
): PairedEstimate | null {
  return estimateDifference(columnOf(base, metric), columnOf(runs, metric), metric.range, method);
}
