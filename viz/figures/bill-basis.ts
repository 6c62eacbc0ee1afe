/** The second result of a comparison of bills, which rests on the assumed response and budgets, and missed revenue. */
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

export function totalOf(
  tariffs: readonly ComparedTariff[],
  field: Exclude<keyof BillRecord, 'group'>,
): number {
  return sum(tariffs, ({ cohorts }) => sum(cohorts, (one) => one[field]));
}

/** Gives the result with the assumed response to the prices, and any notable unpaid amount. */
export function describeBasis(tariffs: readonly ComparedTariff[], currency: string): string {
  return [describeResponse(tariffs, currency), ...describeUnpaid(tariffs, currency)].join(' ');
}

export function hasNotableUnpaid(tariffs: readonly ComparedTariff[]): boolean {
  return totalOf(tariffs, 'unpaid') / totalOf(tariffs, 'billsAfter') >= NOTABLE_UNPAID;
}

function describeUnpaid(tariffs: readonly ComparedTariff[], currency: string): string[] {
  if (!hasNotableUnpaid(tariffs)) return [];
  const unpaid = totalOf(tariffs, 'unpaid');
  const percent = Math.round((100 * unpaid) / totalOf(tariffs, 'billsAfter'));
  return [
    `Of the new bills, ${formatCents(unpaid)}\u00a0${currency} a month (${percent}\u00a0%) is assumed to go unpaid, by members who cannot or do not pay in full.`,
  ];
}

/** Describes the members whose income gives a budget below today's bill. */
export function describeLowBudgets(count: string): string {
  return `For ${count} of the members, today's bill already exceeds the budget assumed from their income, so they are assumed to cut their use or run up debt instead of paying more.`;
}

/** Asks the reader to check the incomes that give a budget below today's bill. */
export function describeLowIncomes(tariffs: readonly ComparedTariff[]): string[] {
  const count = totalOf(tariffs, 'lowIncomes');
  if (count === 0) return [];
  return [
    `${describeLowBudgets(formatFigure(count))} Check these incomes in the table, where an empty cell means unknown.`,
  ];
}

function describeResponse(tariffs: readonly ComparedTariff[], currency: string): string {
  if (totalOf(tariffs, 'responding') === 0) return 'No member is assumed to change their use.';
  const more = totalOf(tariffs, 'payMore');
  const bills = formatFigure(Math.round(totalOf(tariffs, 'billsAfter')));
  return (
    `With the assumed response to prices, requests ${describeRequests(tariffs)}, ` +
    `${more === 0 ? 'nobody' : formatFigure(more)} would pay more, and the bills would add up to ${bills}\u00a0${currency} a month.`
  );
}

/** Returns the assumed change in requests, e.g. `fall by 12 %`. */
export function describeRequests(tariffs: readonly ComparedTariff[]): string {
  const before = totalOf(tariffs, 'requestsBefore');
  const after = totalOf(tariffs, 'requestsAfter');
  if (before === 0) return 'rise from none';
  const percent = Math.round(100 * Math.abs(after / before - 1));
  if (percent === 0) return 'change by less than 1\u00a0%';
  return `${after < before ? 'fall' : 'rise'} by ${formatFigure(percent)}\u00a0%`;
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
