/** Decides whether a run has results by income to show, and says where its incomes come from. */
import { describeIncomes } from '../../sim/aggregate/income-sources.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { Metric } from '../../sim/record/measurement.ts';

type Incomes = Pick<AggregateResult, 'incomes'>;

/** Returns false if the run recorded that no table has incomes, and that the scenario states no distribution. */
export function hasIncomes({ incomes }: Incomes): boolean {
  return incomes?.some(({ fromTable, stated }) => fromTable + stated > 0) ?? true;
}

/** Returns the sentence that accompanies results by income, or explains their absence. */
export function explainIncomes(run: Incomes): string {
  if (run.incomes === undefined)
    return "Incomes are sampled from the scenario's distribution, or from the default one.";
  return hasIncomes(run)
    ? describeIncomes(run.incomes)
    : 'There are no results by income, because no table has incomes and the scenario does not state their inequality.';
}

/** Returns false for a metric of the poorest or the richest people, if their incomes are only the default. */
export function isShown(run: Incomes, metric: Metric): boolean {
  return hasIncomes(run) || !isByIncome(metric);
}

export function isByIncome({ name }: Metric): boolean {
  return /(^|: )(poorest|richest) [^:]*$/.test(name);
}

/** Returns the sentence that accompanies a study's metrics by income. Only aggregate runs record their source. */
export function explainStudyIncomes({ incomes }: { readonly incomes?: string }): string {
  return incomes ?? explainIncomes({});
}
