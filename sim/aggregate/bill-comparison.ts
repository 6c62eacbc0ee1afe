/** Compares the members' bills under some tariffs with their bills under today's tariff. */
import { compareTexts } from '../../core/kernel/texts.ts';
import { sumOf } from '../base/arithmetic.ts';
import { findIsolatedMembers } from './bill-combinations.ts';
import { Dependents, type ChargeSpread, type Population, type UseCharges } from './bill-dependents.ts';
import { quintilesOfCohort } from './cohorts.ts';
import { MICROS } from './context.ts';
import { billTotal } from './demand.ts';
import type { Halves } from './population.ts';
import type { Member, MemberForecast } from './subscribers.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import type { TodaysUse } from './todays-use.ts';

/** One cohort's monthly bills under today's tariff and under another. A middle quintile has a cohort for each half. */
export interface BillRecord extends Halves {
  readonly group: string;
  /** The quintiles of income and of use, as in `CohortRecord`. */
  readonly quintile: number;
  readonly useQuintile: number;
  readonly members: number;
  readonly billsBefore: number;
  /** The new bills at today's use, and the members whose bill is then higher than today, and lower. */
  readonly billsAtSameUse: number;
  readonly payMoreAtSameUse: number;
  /** Null if a saved run did not count them. */
  readonly payLessAtSameUse: number | null;
  /** The same three figures after the members' assumed response to the prices. */
  readonly billsAfter: number;
  readonly payMore: number;
  readonly payLess: number;
  readonly requestsBefore: number;
  readonly requestsAfter: number;
  /** Members who change their number of requests. */
  readonly responding: number;
  /** The part of `billsAfter` that is assumed to go unpaid, and the members who owe it. */
  readonly unpaid: number;
  readonly debtors: number;
  /** Members whose income in a table gives a budget below today's bill. */
  readonly lowIncomes: number;
}

/** The sets of members whose use can be isolated from some sums of bills. */
export interface Exposure {
  /** From the sums of `billsBefore` and `billsAtSameUse`. */
  readonly atSameUse: readonly Population[];
  /** With the sum of `billsAfter` as well. */
  readonly bills: readonly Population[];
}

export interface BillComparison {
  /** All tariffs of a cluster list the same cohorts, in the same order. */
  readonly cohorts: readonly BillRecord[];
  readonly exposure: Exposure;
  /** The charges for use behind `billsBefore` and `billsAtSameUse`, and their differences. */
  readonly spreads: readonly ChargeSpread[];
  /** The further exposure together with each earlier tariff of the list. */
  readonly jointExposures: readonly Exposure[];
  /** The further exposure at today's use, together with all tariffs whose names sort earlier. */
  readonly combinedExposure: readonly Population[];
}

export function compareBills(
  use: TodaysUse,
  today: NamedTariff,
  tariffs: readonly NamedTariff[],
  coinMicros: number,
): BillComparison[] {
  const cohorts = listCohorts(use.members);
  const dependents = new Dependents(cohorts, coinMicros);
  const before = useChargesOf(today, use.today, 'billMicros');
  const forecasts = tariffs.map((tariff) => use.forecast(tariff));
  const charges = tariffs.map((tariff, i) => ({
    atSameUse: useChargesOf(tariff, forecasts[i], 'sameUseMicros'),
    after: useChargesOf(tariff, forecasts[i], 'billMicros'),
  }));
  const byName = [...tariffs.keys()].sort((a, b) => compareTexts(tariffs[a].name, tariffs[b].name));
  const sums = [before, ...byName.map((i) => charges[i].atSameUse)].map(({ micros }) => micros);
  const [, ...isolated] = findIsolatedMembers(sums, coinMicros);
  return charges.map(({ atSameUse, after }, i) => ({
    cohorts: cohorts.map((places) => {
      const { group, cohort, useHalf, incomeHalf } = use.members[places[0]];
      const bills = sumBills(use.today, forecasts[i], places, coinMicros);
      return { group, ...quintilesOfCohort(cohort), useHalf, incomeHalf, ...bills };
    }),
    exposure: {
      atSameUse: [
        ...dependents.ofSum(before),
        ...dependents.ofSum(atSameUse),
        ...dependents.ofDifferences([atSameUse], [before]),
      ],
      bills: [...dependents.ofSum(after), ...dependents.ofDifferences([after], [before, atSameUse])],
    },
    spreads: dependents.spreadsOf(before, atSameUse),
    jointExposures: charges.slice(0, i).map((other) => ({
      atSameUse: dependents.ofDifferences([atSameUse], [other.atSameUse]),
      bills: [
        ...dependents.ofDifferences([after], [other.atSameUse, other.after]),
        ...dependents.ofDifferences([atSameUse], [other.after]),
      ],
    })),
    combinedExposure: dependents.ofSets(isolated[byName.indexOf(i)]),
  }));
}

/** Returns each cohort's members, as indexes into `members`. */
function listCohorts(members: readonly Member[]): number[][] {
  const cohorts = new Map<number, number[]>();
  members.forEach(({ cohort, useHalf, incomeHalf }, place) => {
    const key = 9 * cohort + 3 * useHalf + incomeHalf;
    if (!cohorts.has(key)) cohorts.set(key, []);
    cohorts.get(key)!.push(place);
  });
  return [...cohorts].sort(([a], [b]) => a - b).map(([, places]) => places);
}

function useChargesOf(
  tariff: NamedTariff,
  forecasts: readonly MemberForecast[],
  bill: 'billMicros' | 'sameUseMicros',
): UseCharges {
  const price = tariff.blocks.find((block) => block.microsPerThousand > 0)?.microsPerThousand ?? 0;
  const fixedMicros = billTotal(tariff, 0, 0).micros;
  return { micros: forecasts.map((one) => one[bill] - fixedMicros), price };
}

function sumBills(
  before: readonly MemberForecast[],
  after: readonly MemberForecast[],
  places: readonly number[],
  coinMicros: number,
): Omit<BillRecord, 'group' | 'quintile' | 'useQuintile' | keyof Halves> {
  const count = (test: (at: number) => boolean): number => sumOf(places, (at) => Number(test(at)));
  const requestsOf = ({ lifeline, others }: MemberForecast): number => lifeline + others;
  return {
    members: places.length,
    billsBefore: sumOf(places, (at) => before[at].billMicros) / MICROS,
    billsAfter: sumOf(places, (at) => after[at].billMicros) / MICROS,
    payMore: count((at) => after[at].billMicros > before[at].billMicros),
    payLess: count((at) => after[at].billMicros < before[at].billMicros),
    requestsBefore: sumOf(places, (at) => requestsOf(before[at])),
    requestsAfter: sumOf(places, (at) => requestsOf(after[at])),
    // The margin ignores floating-point errors.
    responding: count((at) => Math.abs(requestsOf(after[at]) - requestsOf(before[at])) > 1e-6),
    billsAtSameUse: sumOf(places, (at) => after[at].sameUseMicros) / MICROS,
    payMoreAtSameUse: count((at) => after[at].sameUseMicros > before[at].billMicros),
    payLessAtSameUse: count((at) => after[at].sameUseMicros < before[at].billMicros),
    unpaid: sumOf(places, (at) => after[at].unpaidMicros) / MICROS,
    // Rounding alone can take a bill less than a coin beyond the budget.
    debtors: count((at) => after[at].unpaidMicros >= coinMicros),
    lowIncomes: count((at) => before[at].hasLowIncome),
  };
}
