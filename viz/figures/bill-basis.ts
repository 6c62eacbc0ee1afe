/** Says what a comparison of bills rests on: its month, the assumed change in use, budgets, and equal revenue. */
import { sum } from 'd3-array';
import type { BillRecord } from '../../sim/aggregate/bill-comparison.ts';
import type { EqualRevenueRecord } from '../../sim/aggregate/equal-revenue.ts';
import type { ComparedTariff, TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import { formatCents, orderTariffs } from './bills.ts';
import { quoteTariff } from './names.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** More misses than this are counted instead of told. */
const MAX_MISSES = 3;
/** A smaller unpaid share of the bills is not mentioned. */
const NOTABLE_UNPAID = 0.01;

type WriteCount = (count: number, members: number) => string;

export function totalOf(
  tariffs: readonly ComparedTariff[],
  field: Exclude<keyof BillRecord, 'group'>,
): number {
  return sum(tariffs, ({ cohorts }) => sum(cohorts, (one) => one[field]));
}

export function describeMonth(tariffs: readonly ComparedTariff[]): string {
  const [month, ...others] = new Set(tariffs.map((one) => one.month));
  const when = others.length === 0 ? `month ${month}` : 'the month of each decision';
  return `These figures are for the members and demand of ${when}`;
}

export function describeBasis(tariffs: readonly ComparedTariff[], currency: string): string {
  return [describeUse(tariffs, currency), ...describeUnpaid(tariffs, currency)].join(' ');
}

/** Says how much of the bills is assumed to go unpaid, if that is notable. */
export function describeUnpaid(tariffs: readonly ComparedTariff[], currency: string): string[] {
  const unpaid = totalOf(tariffs, 'unpaid');
  const share = unpaid / totalOf(tariffs, 'billsAfter');
  if (!(share >= NOTABLE_UNPAID)) return [];
  return [
    `Of the new bills, ${formatCents(unpaid)}\u00a0${currency} a month (${Math.round(100 * share)}\u00a0%) is assumed to go unpaid, by members who cannot or do not pay in full.`,
  ];
}

/** Warns of members whose income gives a budget below today's bill. */
export function describeLowIncomes(
  tariffs: readonly ComparedTariff[],
  writeCount: WriteCount = (count) => formatFigure(count),
): string[] {
  const count = totalOf(tariffs, 'lowIncomes');
  if (count === 0) return [];
  return [
    `For ${writeCount(count, totalOf(tariffs, 'members'))} of the members, today's bill already exceeds the budget assumed from their income, so they cut their use or run up debt instead of paying more. Check these incomes in the table, where an empty cell means unknown.`,
  ];
}

/** States the month and the assumed change in use, and then the result without that change. */
export function describeUse(
  tariffs: readonly ComparedTariff[],
  currency: string,
  writeCount: WriteCount = (count) => formatFigure(count),
): string {
  const total = (field: Exclude<keyof BillRecord, 'group'>): number => totalOf(tariffs, field);
  if (total('responding') === 0) return `${describeMonth(tariffs)}, at unchanged use.`;
  const more = total('payMoreAtSameUse');
  const who = more === 0 ? 'nobody' : writeCount(more, total('members'));
  const bills = formatFigure(Math.round(total('billsAtSameUse')));
  return (
    `${describeMonth(tariffs)}, and assume that ${describeResponse(total('requestsBefore'), total('requestsAfter'))}. ` +
    `At unchanged use, ${who} would pay more, and the bills would add up to ${bills}\u00a0${currency} a month.`
  );
}

function describeResponse(before: number, after: number): string {
  if (before === 0) return 'members start to send requests';
  const percent = Math.round(100 * Math.abs(after / before - 1));
  if (percent === 0) return 'requests change by less than 1\u00a0%';
  return `requests ${after < before ? 'fall' : 'rise'} by ${formatFigure(percent)}\u00a0%`;
}

/** Names the tariff whose revenue a search tried to match. */
export function nameReference({ opening }: TariffChoice, { reference, month }: EqualRevenueRecord): string {
  const name = reference === FIRST_TARIFF ? opening : reference;
  return quoteTariff(name) + (name === FIRST_TARIFF ? '' : ` (in force in month ${month})`);
}

/** Says that a tariff missed equal revenue, without an amount. */
export function describeMiss(choice: TariffChoice, found: EqualRevenueRecord, place = ''): string {
  const direction = found.revenue < found.target ? 'less' : 'more';
  return `The tariff ${quoteTariff(found.tariff)}${place} misses equal revenue: even at the closest price, it yields ${direction} than ${nameReference(choice, found)}`;
}

/** Returns a sentence for each tariff that missed equal revenue. A summary must open with these. */
export function describeMisses(choices: readonly TariffChoice[], currency: string): string[] {
  const misses = choices.flatMap((choice) =>
    orderTariffs(choice).flatMap(({ equalRevenue: found }) => {
      if (found === null || found.isReached) return [];
      const [revenue, target] = [found.revenue, found.target].map((one) => formatFigure(Math.round(one)));
      const miss = describeMiss(choice, found, choices.length > 1 ? ` of ${choice.cluster}` : '');
      return `${miss} (${revenue} instead of ${target}\u00a0${currency} a month).`;
    }),
  );
  if (misses.length <= MAX_MISSES) return misses;
  return [misses[0], `${misses.length - 1} other tariffs miss it too.`];
}
