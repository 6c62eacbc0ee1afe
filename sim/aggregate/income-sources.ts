import { sumsOver, type IncomeRecord } from './records.ts';

const SOURCES = {
  fromTable: 'come from the table of members',
  stated: 'are sampled from the distribution that the scenario states',
  assumed: 'are sampled from the default distribution, which is an assumption',
  unknown: 'are unknown, and results by income leave them out',
} as const;

/** Returns a sentence that says where the incomes come from, to accompany results by income. */
export function describeIncomes(incomes: readonly IncomeRecord[]): string {
  const sum = sumsOver(incomes);
  if (sum('unknown') === sum('people')) return 'Incomes are unknown, so there are no results by income.';
  const used = (Object.keys(SOURCES) as (keyof typeof SOURCES)[]).filter((source) => sum(source) > 0);
  if (used.length === 1) return `Incomes ${SOURCES[used[0]]}.`;
  return `Of ${sum('people')} incomes, ${used.map((source) => `${sum(source)} ${SOURCES[source]}`).join('; ')}.`;
}
