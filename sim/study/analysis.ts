import { max } from 'd3-array';
import { labelOf, type Metric } from './metric.ts';
import { columnOf, hasNumber, listMetrics, type VariantResults } from './results.ts';
import { sizeFleet, type Sizing } from './sizing.ts';
import {
  adjustByHolm,
  ALPHA,
  chooseMethods,
  estimate,
  estimateDifference,
  subtractPairs,
  suggestSeeds,
  withTraceError,
  type Estimate,
  type IntervalMethod,
  type PairedEstimate,
} from './statistics.ts';
import { withTotals } from './totals.ts';
import { findBaselines } from './variant.ts';
import {
  describeRareEvents,
  findTraceUse,
  listTraceWarnings,
  listCaveats,
  type AnalysedVariant,
  type TraceUse,
} from './variation.ts';
import { hasInvalidRun } from './warnings.ts';

export interface AnalysisOptions {
  /** Words that select metrics by name. Only the differences in those metrics are tested. The default is all metrics. */
  readonly metrics?: readonly string[] | undefined;
  readonly intervals?: IntervalMethod | undefined;
  /** The percentage of requests for which a fleet must meet the objective, if the study varies its size. Defaults to 99. */
  readonly goal?: number | undefined;
}

interface MetricEstimate extends Estimate {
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
  /** Whether a run has a warning of type `invalid`. The means then still cover all seeds, but support no conclusion. */
  readonly isInvalid: boolean;
  /** By metric name. An entry is null if no run had a value. */
  readonly measures: Readonly<Record<string, MetricEstimate | null>>;
  /** Paired differences from the baseline. Empty without a baseline, and null if the variant or its baseline is invalid. */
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
  /** Notes that say where the intervals are unreliable. */
  readonly warnings: readonly string[];
  readonly caveats: readonly string[];
  readonly traces: TraceUse | undefined;
  readonly sizing: Sizing | undefined;
}

export function matchesWord(metric: Metric, word: string): boolean {
  if (metric.isDetail && !word.includes(':')) return false;
  return metric.name.includes(word) || labelOf(metric).includes(word);
}

/** Estimates every metric of every variant and its difference from the baseline, and adjusts the p-values. */
export function analyse(
  labels: readonly AnalysedVariant[],
  results: readonly VariantResults[],
  { metrics: words = [], intervals, goal }: AnalysisOptions = {},
): Analysis {
  const metrics = withTotals(listDistinctMetrics(results, words), labels, results);
  const traces = findTraceUse(labels);
  const named = metrics.filter((metric) => words.some((word) => matchesWord(metric, word)));
  const selected = metrics.filter((metric) =>
    named.some((one) => one === metric || one.total === metric.name),
  );
  const tested = selected.length > 0 ? selected : metrics.filter(({ isDetail }) => !isDetail);
  const bases = findBaselines(labels);
  const estimates = metrics.map((metric) => estimateMetric(bases, results, metric, intervals, traces));
  const family: { p: number; adjustedP: number | null; isSignificant: boolean }[] = [];
  const differenceOf = (paired: PairedEstimate | null, metric: Metric): Difference | null => {
    if (paired === null) return null;
    const difference = { ...paired, adjustedP: null, isSignificant: false };
    if (paired.p !== null && traces !== 'fixed' && tested.includes(metric))
      family.push(difference as (typeof family)[number]);
    return difference;
  };
  const invalid = results.map(hasInvalidRun);
  const pairedOf = (i: number, j: number): PairedEstimate | null =>
    invalid[i] || invalid[bases[i]] ? null : estimates[j][i].difference;
  const variants = bases.map((base, i) => ({
    base,
    isInvalid: invalid[i],
    measures: Object.fromEntries(metrics.map(({ name }, j) => [name, estimates[j][i].measure])),
    differences: Object.fromEntries(
      base === i ? [] : metrics.map((one, j) => [one.name, differenceOf(pairedOf(i, j), one)]),
    ),
  }));
  for (const [i, adjustedP] of adjustByHolm(family.map(({ p }) => p)).entries())
    Object.assign(family[i], { adjustedP, isSignificant: adjustedP < ALPHA });
  const needed = tested.map((one) => max(estimates[metrics.indexOf(one)], ({ neededSeeds }) => neededSeeds)!);
  const warnings = [
    ...listTraceWarnings(labels),
    ...describeRareEvents(labels, results, metrics, tested),
    ...describeFewSeeds(
      results[0].length,
      tested.filter((_, i) => needed[i] > 0),
      Math.max(...needed),
    ),
  ];
  const caveats = listCaveats(labels, results, metrics);
  const measures = variants.map((one) => one.measures);
  const sizing = sizeFleet(labels, results, measures, { metrics, selected }, goal);
  return { metrics, selected, variants, familySize: family.length, warnings, caveats, traces, sizing };
}

const FEW_SEEDS = 5;
const MAX_NAMED = 3;

function describeFewSeeds(seeds: number, scant: readonly Metric[], wanted: number): string[] {
  if (seeds < FEW_SEEDS) return [`too few seeds for reliable intervals; use at least ${FEW_SEEDS}`];
  if (scant.length === 0) return [];
  const named = scant.slice(0, MAX_NAMED).map((metric) => `“${labelOf(metric)}”`);
  const names = named.join(', ') + (scant.length > MAX_NAMED ? ` and ${scant.length - MAX_NAMED} more` : '');
  return [
    `too few seeds for ${names}: only a few runs show the event or a difference; use about ${wanted} seeds`,
  ];
}

/** Lists the metrics that have values. Of two that always agree, it keeps the restatement only if a word selects it alone. */
function listDistinctMetrics(results: readonly VariantResults[], words: readonly string[]): Metric[] {
  const all = listMetrics(results).filter((metric) => hasNumber(results, metric, 'value'));
  return all.filter((metric) => {
    const original = all.find(({ name }) => name === metric.restates);
    return (
      original === undefined ||
      words.some((word) => matchesWord(metric, word) && !matchesWord(original, word)) ||
      results.some((runs) => columnOf(runs, metric).join() !== columnOf(runs, original).join())
    );
  });
}

interface VariantEstimate {
  readonly measure: MetricEstimate | null;
  readonly difference: PairedEstimate | null;
  /** A suggested number of seeds if the mean or the difference rests on only a few runs, and otherwise 0. */
  readonly neededSeeds: number;
}

/** Estimates one metric in every variant, with the same methods for all. `bases` has the index of each baseline. */
export function estimateMetric(
  bases: readonly number[],
  results: readonly VariantResults[],
  metric: Metric,
  asked?: IntervalMethod,
  traces?: TraceUse,
): VariantEstimate[] {
  const { range } = metric;
  const present = (numbers: readonly (number | null)[]): number[] => numbers.filter((one) => one !== null);
  const columns = results.map((runs) => columnOf(runs, metric));
  const methods = chooseMethods(columns, range, asked);
  return bases.map((base, i) => {
    const values = present(columns[i]);
    const measure = estimate(values, range, methods.means);
    const totals = (['numerator', 'denominator'] as const).flatMap((field) => {
      const numbers = present(columnOf(results[i], metric, field));
      return numbers.length === 0 ? [] : [[field, numbers.reduce((sum, one) => sum + one)] as const];
    });
    // A few runs just short of 100 % do not decide the mean, and its distribution-free interval allows for them.
    const isSteadyShare =
      measure?.method === 'bounded' && measure.most - measure.least < 0.05 * (range[1]! - range[0]!);
    const pairs = subtractPairs(columns[base], columns[i]);
    const difference =
      base === i ? null : estimateDifference(columns[base], columns[i], range, methods.differences);
    const widen = <E extends Estimate>(known: E, sample: readonly number[]): E =>
      traces === 'resampled' ? withTraceError(known, sample, range) : known;
    return {
      measure: measure && { ...widen(measure, values), ...Object.fromEntries(totals) },
      difference: difference && widen(difference, pairs),
      neededSeeds: Math.max(
        measure !== null && measure.count < FEW_SEEDS
          ? Math.ceil((2 * FEW_SEEDS * columns[i].length) / measure.count)
          : 0,
        ...(isSteadyShare ? [] : present(range)).map((bound) => suggestSeeds(values, bound)),
        suggestSeeds(pairs, 0),
      ),
    };
  });
}
