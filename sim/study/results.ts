import type { Metric } from './metric.ts';
import type { RunResult } from './stored-run.ts';

/** A run's results in the compact form that a study keeps in memory. */
export interface CompactResult extends Omit<RunResult, 'measurements'> {
  /** Runs that report the same metrics share this array. */
  readonly metrics: readonly Metric[];
  /** The value, numerator and denominator of each metric in turn. NaN stands for a missing number. */
  readonly numbers: readonly number[];
}

/** One variant's results by seed. An entry is null if its run has not finished. */
export type VariantResults = readonly (CompactResult | null)[];

const FIELDS = { value: 0, numerator: 1, denominator: 2 } as const;
export type Field = keyof typeof FIELDS;

export function compactResultOf({
  run,
  seed,
  digest,
  verdict,
  violations,
  reason,
  warnings = [],
  measurements,
  decided,
  incomes,
  missedRevenues,
}: RunResult): CompactResult {
  const numbers: number[] = [];
  for (const { value, numerator, denominator } of measurements)
    numbers.push(value ?? NaN, numerator ?? NaN, denominator ?? NaN);
  const metrics = measurements.map(({ metric }) => metric);
  return {
    run,
    seed,
    digest,
    verdict,
    reason,
    warnings,
    metrics,
    numbers,
    ...(violations !== undefined && { violations }),
    ...(decided && { decided }),
    ...(incomes && { incomes }),
    ...(missedRevenues && { missedRevenues }),
  };
}

const positions = new WeakMap<readonly Metric[], ReadonlyMap<string, number>>();

/** Looks up one of a run's numbers. A count that the run does not report is 0. Any other missing number is null. */
export function numberOf({ metrics, numbers }: CompactResult, metric: Metric, field: Field): number | null {
  if (!positions.has(metrics)) positions.set(metrics, new Map(metrics.map(({ name }, i) => [name, i])));
  const at = positions.get(metrics)!.get(metric.numeratorOf ?? metric.name);
  if (at === undefined) return metric.kind === 'count' && field === 'value' ? 0 : null;
  if (metric.numeratorOf !== undefined) return field === 'value' ? numbers[3 * at + FIELDS.numerator] : null;
  const number = numbers[3 * at + FIELDS[field]];
  return Number.isNaN(number) ? null : number;
}

/** Returns a metric's numbers by seed. */
export function columnOf(runs: VariantResults, metric: Metric, field: Field = 'value'): (number | null)[] {
  return runs.map((run) => (run === null ? null : numberOf(run, metric, field)));
}

/** Returns the metrics that any run reports, in order of first appearance. */
export function listMetrics(results: readonly VariantResults[]): Metric[] {
  const lists = new Set<readonly Metric[]>();
  for (const runs of results) for (const run of runs) if (run !== null) lists.add(run.metrics);
  const byName = new Map<string, Metric>();
  for (const list of lists)
    for (const metric of list) {
      // A count of clusters has a higher bound in a variant with more clusters.
      const known = byName.get(metric.name);
      if (
        known === undefined ||
        (metric.kind === 'count' && (metric.range[1] ?? Infinity) > (known.range[1] ?? Infinity))
      )
        byName.set(metric.name, metric);
    }
  return [...byName.values()];
}

export function hasNumber(results: readonly VariantResults[], metric: Metric, field: Field): boolean {
  return results.some((runs) => runs.some((run) => run !== null && numberOf(run, metric, field) !== null));
}
