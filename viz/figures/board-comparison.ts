/** The board's two comparisons of the tariffs: at today's use, and with the assumed response to prices. */
import { formatFigure } from '../../formats/quantity-text.ts';
import type { ComparedTariff, TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import {
  describeLowBudgets,
  describeMiss,
  describeRequests,
  hasNotableUnpaid,
  nameReference,
  totalOf,
} from './bill-basis.ts';
import { countPayers, describePrices } from './bills.ts';
import { isSafeAlone, type Selection } from './board-selection.ts';
import { explainWithheldCells, nameRow, WITHHELD, type BoardRow, type BoardTable } from './board-table.ts';
import { counted } from './chart.ts';
import { isFew, MIN_MEMBERS } from '../../sim/aggregate/bill-dependents.ts';
import { maskCount, maskCounts } from './disclosure.ts';
import { quoteTariff } from './names.ts';

function formatSum(tariff: ComparedTariff, field: Parameters<typeof totalOf>[1]): string {
  return formatFigure(Math.round(totalOf([tariff], field)));
}

export function compareAtTodaysUse(choice: TariffChoice, { safe }: Selection, currency: string): BoardTable {
  const { today, tariffs } = choice;
  const members = totalOf([tariffs[0]], 'members');
  const rowOf = (tariff: ComparedTariff): BoardRow => {
    const isSafe = safe.includes(tariff);
    const { less, more } = countPayers(tariff.cohorts);
    return {
      name: nameRow(tariff.name),
      detail: hasRevealingPrices(choice, tariff, safe)
        ? `prices ${WITHHELD}`
        : describePrices(tariff, currency),
      cells: [
        isSafe ? formatSum(tariff, 'billsAtSameUse') : WITHHELD,
        ...maskCounts([less!, more, members - less! - more]),
      ],
    };
  };
  const todaysSum = safe.length > 0 ? formatSum(safe[0], 'billsBefore') : WITHHELD;
  return {
    title: "The tariffs at today's use",
    lead: `The bills of ${counted(members, 'member')} if nobody changes their use, compared with their bills today.`,
    header: [`Sum of bills, ${currency} a month`, 'Pay less', 'Pay more', 'Pay the same'],
    rows: [
      {
        name: nameRow(FIRST_TARIFF),
        detail: describePrices(today, currency),
        cells: [todaysSum, '–', '–', '–'],
      },
      ...tariffs.map(rowOf),
    ],
    notes: [
      ...tariffs.flatMap((tariff) => describeFoundPrice(choice, tariff)),
      ...describeUnlisted(choice),
      ...tariffs.filter((tariff) => !safe.includes(tariff)).map(explainWithheld),
    ],
  };
}

/**
 * A price that was set for equal revenue reveals as much as the sum of the bills. So do the prices of a tariff from a
 * later vote, because a proposal with `prices` multiplies those in force.
 */
function hasRevealingPrices(
  { tariffs, votes }: TariffChoice,
  tariff: ComparedTariff,
  safe: Selection['safe'],
): boolean {
  if (safe.includes(tariff)) return false;
  if (tariff.equalRevenue !== null) return true;
  const searches = tariffs.flatMap((one) => (safe.includes(one) ? [] : (one.equalRevenue ?? [])));
  return votes.some(
    (vote) => vote.tariff === tariff.name && searches.some(({ month }) => month < vote.month),
  );
}

/** The record's own text has exact sums, which have not passed the checks for small groups. */
function describeFoundPrice(choice: TariffChoice, { name, equalRevenue: found }: ComparedTariff): string[] {
  if (found === null) return [];
  if (!found.isReached) return [`${describeMiss(choice, found)}.`];
  const price = { fixed: 'monthly charge', blocks: 'price of use' }[found.moved] ?? `price of ${found.moved}`;
  return [
    `The ${price} under ${quoteTariff(name)} was set to raise the same revenue as ${nameReference(choice, found)}.`,
  ];
}

/** A proposal with `prices` multiplies the tariff before it, so its prices depend on the earlier votes. */
function describeUnlisted({ tariffs, votes }: TariffChoice): string[] {
  if (votes.every(({ tariff }) => tariffs.some(({ name }) => name === tariff))) return [];
  return [
    `The prices of ${quoteTariff(tariffs.at(-1)!.name)} are an example from one simulation with several proposals, and include the changes that passed before it. Other simulations can reach other prices.`,
  ];
}

function explainWithheld(tariff: ComparedTariff): string {
  const together = isSafeAlone(tariff) ? 'together with those under other tariffs ' : '';
  return `The bills under ${quoteTariff(tariff.name)} are withheld, because ${together}they could reveal those of fewer than ${MIN_MEMBERS} members.`;
}

/** Returns null if the assumptions about members change no bill and leave none unpaid. */
export function compareWithResponse(
  { tariffs }: TariffChoice,
  selection: Selection,
  currency: string,
): BoardTable | null {
  const hasUnpaid = tariffs.some((tariff) => hasNotableUnpaid([tariff]));
  if (totalOf(tariffs, 'responding') === 0 && !hasUnpaid) return null;
  const members = totalOf([tariffs[0]], 'members');
  const rowOf = (tariff: ComparedTariff): BoardRow => {
    const requests = totalOf([tariff], 'responding') === 0 ? 'no change' : describeRequests([tariff]);
    const cells = selection.safeWithResponse.includes(tariff)
      ? [formatSum(tariff, 'billsAfter'), requests]
      : [WITHHELD, WITHHELD];
    cells.push(maskCount(totalOf([tariff], 'payMore'), members));
    if (hasUnpaid) cells.push(isUnpaidSafe(tariff, selection) ? formatSum(tariff, 'unpaid') : WITHHELD);
    return { name: nameRow(tariff.name), detail: '', cells };
  };
  const rows = tariffs.map(rowOf);
  const lowIncomes = totalOf([tariffs[0]], 'lowIncomes');
  return {
    title: 'If members respond to the prices (an assumption)',
    lead: 'The same members and prices, but members change their use when its price changes. How much they do so is assumed, not measured.',
    header: [
      `Sum of bills, ${currency} a month`,
      'Requests',
      'Pay more',
      ...(hasUnpaid ? [`Unpaid, ${currency} a month`] : []),
    ],
    rows,
    notes: [
      ...(lowIncomes === 0 ? [] : [describeLowBudgets(maskCount(lowIncomes, members))]),
      ...explainWithheldCells(rows),
    ],
  };
}

/**
 * A higher fixed charge only adds debtors. So if two tariffs' debtors differ by a few, the difference of the unpaid
 * amounts would reveal their budgets, and with them their incomes.
 */
function isUnpaidSafe(tariff: ComparedTariff, { safeWithResponse: safe }: Selection): boolean {
  const debtors = totalOf([tariff], 'debtors');
  const earlier = safe.slice(0, safe.indexOf(tariff)).map((one) => totalOf([one], 'debtors'));
  return safe.includes(tariff) && !isFew(debtors) && !earlier.some((one) => isFew(Math.abs(debtors - one)));
}
