/** Applies the denominator rule to the variants of a study. */
import { mean } from 'd3-array';
import { findShift, type Shift } from './denominators.ts';
import { count, labelOf, type Metric } from './metric.ts';
import type { VariantReport } from './report.ts';
import { columnOf, type VariantResults } from './results.ts';
import { findBaselines, firstIndexes, isLargeDesign, type RunLabel, type Variant } from './variant.ts';

/** Inserts a share's total before it if its denominator changed. The total then has intervals, tests and charts too. */
export function withTotals(
  metrics: readonly Metric[],
  labels: readonly RunLabel[],
  results: readonly VariantResults[],
): Metric[] {
  const compared = isLargeDesign(labels)
    ? [[...labels.keys()]]
    : findBaselines(labels).map((base, i) => [base, i]);
  const names = new Set(metrics.map(({ name }) => name));
  return metrics.flatMap((share) => {
    if (share.total === undefined || names.has(share.total)) return share;
    const denominators = results.map((runs) => mean(columnOf(runs, share, 'denominator')));
    const isShifted = compared.some((sides) =>
      findShift(
        share.per,
        sides.map((i) => denominators[i]),
      ),
    );
    if (!isShifted) return share;
    names.add(share.total);
    const { metric } = count(share.total, 0, { meaning: `The numerator of “${labelOf(share)}”` });
    return [{ ...metric, numeratorOf: share.name, ...(share.isDetail && { isDetail: true }) }, share];
  });
}

/** Returns the mean numerator or denominator of a variant's runs. */
export function meanPerRun(
  { measures, runs }: VariantReport,
  { name }: Metric,
  field: 'numerator' | 'denominator',
): number | undefined {
  const sum = measures[name]?.[field];
  return sum === undefined ? undefined : sum / runs.length;
}

/** Invalid variants do not count, because no figure is compared with theirs. */
export function findVariantShift(metric: Metric, variants: readonly VariantReport[]): Shift | undefined {
  return findShift(
    metric.per,
    variants.map((one) => (one.isInvalid ? undefined : meanPerRun(one, metric, 'denominator'))),
  );
}

/** Returns for each variant the index of the first variant whose scenario sets the same amount of demand. */
export function groupByDemand(variants: readonly Variant[]): number[] {
  return firstIndexes(
    variants.map(({ scenario }) =>
      JSON.stringify(
        scenario.workloads.map((one) => [
          one.users,
          one.thinkUs ?? one.meanGapUs,
          one.untilUs - one.fromUs,
          one.demandModel,
          scenario.aggregate?.growthPpm,
        ]),
      ),
    ),
  );
}
