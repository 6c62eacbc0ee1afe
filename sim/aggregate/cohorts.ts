/** Splits a cluster's people by group, income and use. The split depends only on the input, so no policy can change it. */
import { sumsOver, type CohortRecord, type Outcomes, type QuintileRecord } from './records.ts';

const QUINTILES = [1, 2, 3, 4, 5];
/** The income quintile of people whose income is unknown. */
export const UNKNOWN_INCOME = 0;
const COHORTS_PER_GROUP = 30;

/** The unrounded sums of one cohort. */
export class Cohort implements Outcomes {
  people = 0;
  subscribers = 0;
  income = 0;
  wanted = 0;
  answered = 0;
  paid = 0;
  surplus = 0;
  demand = 0;
  charged = 0;
  personMonths = 0;
  subscriberMonths = 0;
}

/** Returns the index of a cohort. The income quintile counts from 1, and the other arguments from 0. */
export function cohortIndex(group: number, incomeQuintile: number, useQuintile: number): number {
  return COHORTS_PER_GROUP * group + 5 * incomeQuintile + useQuintile;
}

/** Returns a cohort's quintiles of income and of use, from 1. */
export function quintilesOfCohort(index: number): Pick<CohortRecord, 'quintile' | 'useQuintile'> {
  return { quintile: Math.floor((index % COHORTS_PER_GROUP) / 5), useQuintile: QUINTILES[index % 5] };
}

/** Returns the rank of each value, from 0. It is fast if there are few distinct values. Ties keep their order. */
export function ranksOf(values: Float64Array): Uint32Array {
  const ranks = new Map<number, { next: number }>();
  for (const value of values) (ranks.get(value) ?? ranks.set(value, { next: 0 }).get(value)!).next++;
  let below = 0;
  for (const [, rank] of [...ranks].sort(([a], [b]) => a - b))
    [rank.next, below] = [below, below + rank.next];
  return new Uint32Array(values.length).map((_, i) => ranks.get(values[i])!.next++);
}

export function reportCohorts(
  cluster: string,
  groups: readonly string[],
  cohorts: readonly Cohort[],
): { readonly quintiles: QuintileRecord[]; readonly cohorts: CohortRecord[] } {
  const known = cohorts.filter(
    (one, i) => one.people > 0 && quintilesOfCohort(i).quintile !== UNKNOWN_INCOME,
  );
  const isUnknown = known.length === 0 && cohorts.length > 0;
  return {
    quintiles: (isUnknown ? [] : QUINTILES).map((quintile) => ({
      cluster,
      quintile,
      ...sumOutcomes(cohorts.filter((_, i) => quintilesOfCohort(i).quintile === quintile)),
    })),
    cohorts: cohorts.flatMap((one, i) => {
      const group = groups[Math.floor(i / COHORTS_PER_GROUP)];
      if (one.people === 0) return [];
      const record = { cluster, group, ...quintilesOfCohort(i), ...sumOutcomes([one]) };
      return record.quintile === UNKNOWN_INCOME ? { ...record, income: 0 } : record;
    }),
  };
}

function sumOutcomes(cohorts: readonly Cohort[]): Outcomes {
  const sum = sumsOver(cohorts);
  const cents = (field: keyof Cohort): number => Math.round(sum(field) * 100) / 100;
  const wanted = Math.round(sum('wanted'));
  return {
    people: sum('people'),
    subscribers: sum('subscribers'),
    income: cents('income'),
    wanted,
    answered: Math.min(wanted, Math.round(sum('answered'))),
    paid: cents('paid'),
    surplus: cents('surplus'),
    demand: Math.round(sum('demand')),
    charged: cents('charged'),
    personMonths: sum('personMonths'),
    subscriberMonths: sum('subscriberMonths'),
  };
}
