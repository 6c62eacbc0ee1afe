/** Compares the members' bills under some tariffs with their bills under today's tariff. */
import { sumOf } from '../base/arithmetic.ts';
import { Dependents, type Population, type UseCharges } from './bill-dependents.ts';
import { quintilesOfCohort } from './cohorts.ts';
import { MICROS } from './context.ts';
import { billTotal } from './demand.ts';
import type { Member, MemberForecast } from './subscribers.ts';
import type { NamedTariff } from './tariff-schedule.ts';

/** One cohort's monthly bills under today's tariff and under another. */
export interface BillRecord {
  readonly group: string;
  /** The quintiles of income and of use, as in `CohortRecord`. */
  readonly quintile: number;
  readonly useQuintile: number;
  /** 0 if the cohort has members only in the month of another tariff. */
  readonly members: number;
  readonly billsBefore: number;
  readonly billsAfter: number;
  /** Members whose bill is higher than today, and lower. */
  readonly payMore: number;
  readonly payLess: number;
  readonly requestsBefore: number;
  readonly requestsAfter: number;
  /** Members who change their number of requests. */
  readonly responding: number;
  /** `billsAfter` and `payMore` if no member changed their use. */
  readonly billsAtSameUse: number;
  readonly payMoreAtSameUse: number;
  /** The part of `billsAfter` that is assumed to go unpaid, and the members who owe it. */
  readonly unpaid: number;
  readonly debtors: number;
  /** Members whose income in a table gives a budget below today's bill. */
  readonly lowIncomes: number;
}

/** The sets of members whose use can be isolated from some sums of bills. */
export interface Exposure {
  /** From the sums of `billsBefore` and `billsAfter`. */
  readonly bills: readonly Population[];
  /** With the sum of `billsAtSameUse` as well. */
  readonly atSameUse: readonly Population[];
}

export interface BillComparison {
  /** All tariffs of a cluster list the same cohorts, in the same order. */
  readonly cohorts: readonly BillRecord[];
  readonly exposure: Exposure;
  /** The further exposure together with each earlier tariff of the list. */
  readonly jointExposures: readonly Exposure[];
}

/** The members of one month, with their forecasts under today's tariff and under another, all in the same order. */
export interface TariffForecast {
  readonly tariff: NamedTariff;
  readonly members: readonly Member[];
  readonly before: readonly MemberForecast[];
  readonly after: readonly MemberForecast[];
}

export function compareBills(
  today: NamedTariff,
  forecasts: readonly TariffForecast[],
  coinMicros: number,
): BillComparison[] {
  const cohorts = listCohorts(forecasts);
  const dependents = new Dependents(
    cohorts.map(({ numbers }) => [...numbers]),
    coinMicros,
  );
  const charges = forecasts.map(({ tariff, members, before, after }) => ({
    before: useChargesOf(today, members, (at) => before[at].billMicros),
    after: useChargesOf(tariff, members, (at) => after[at].billMicros),
    atSameUse: useChargesOf(tariff, members, (at) => after[at].sameUseMicros),
  }));
  return forecasts.map((forecast, i) => {
    const { before, after, atSameUse } = charges[i];
    const places = new Map(cohorts.map(({ cohort }) => [cohort, [] as number[]]));
    forecast.members.forEach(({ cohort }, place) => places.get(cohort)!.push(place));
    return {
      cohorts: cohorts.map(({ cohort, group }) => ({
        group,
        ...quintilesOfCohort(cohort),
        ...sumBills(forecast, places.get(cohort)!, coinMicros),
      })),
      exposure: {
        bills: [
          ...dependents.ofSum(before),
          ...dependents.ofSum(after),
          ...dependents.ofDifferences([after], [before]),
        ],
        atSameUse: [
          ...dependents.ofSum(atSameUse),
          ...dependents.ofDifferences([atSameUse], [before, after]),
        ],
      },
      jointExposures: charges.slice(0, i).map((other) => ({
        bills: dependents.ofDifferences([before, after], [other.before, other.after]),
        atSameUse: [
          ...dependents.ofDifferences([atSameUse], [other.before, other.after, other.atSameUse]),
          ...dependents.ofDifferences([before, after], [other.atSameUse]),
        ],
      })),
    };
  });
}

/** Lists the cohorts that have a member in the month of any forecast. */
function listCohorts(
  forecasts: readonly TariffForecast[],
): { cohort: number; group: string; numbers: Set<number> }[] {
  const cohorts = new Map<number, ReturnType<typeof listCohorts>[number]>();
  for (const { members } of forecasts)
    for (const { cohort, group, number } of members) {
      if (!cohorts.has(cohort)) cohorts.set(cohort, { cohort, group, numbers: new Set() });
      cohorts.get(cohort)!.numbers.add(number);
    }
  return [...cohorts.values()].sort((a, b) => a.cohort - b.cohort);
}

function useChargesOf(
  tariff: NamedTariff,
  members: readonly Member[],
  billAt: (place: number) => number,
): UseCharges {
  const price = tariff.blocks.find((block) => block.microsPerThousand > 0)?.microsPerThousand ?? 0;
  const fixedMicros = billTotal(tariff, 0, 0).micros;
  const micros = new Map<number, number>();
  members.forEach(({ number }, place) => micros.set(number, billAt(place) - fixedMicros));
  return { micros, price };
}

function sumBills(
  { before, after }: TariffForecast,
  places: readonly number[],
  coinMicros: number,
): Omit<BillRecord, 'group' | 'quintile' | 'useQuintile'> {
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
    unpaid: sumOf(places, (at) => after[at].unpaidMicros) / MICROS,
    // Rounding alone can take a bill less than a coin beyond the budget.
    debtors: count((at) => after[at].unpaidMicros >= coinMicros),
    lowIncomes: count((at) => before[at].hasLowIncome),
  };
}
