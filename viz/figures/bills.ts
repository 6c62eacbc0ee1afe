/** Tables and sentences that compare the members' bills under a tariff with today's. */
import { greatest, groups, sum } from 'd3-array';
import type { BillRecord } from '../../sim/aggregate/bill-comparison.ts';
import type {
  ComparedTariff,
  TariffChoice,
  TariffPrices,
  TariffVote,
} from '../../sim/aggregate/tariff-choices.ts';
import { findBestSupported } from '../../sim/aggregate/tariff-name.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export type Split = 'use' | 'group' | 'income';
export type Grain = 'fifths' | 'halves';

/** Some cohorts of a cluster, as indexes into the `cohorts` of any of its tariffs. */
export interface Part {
  readonly label: string;
  readonly cohorts: readonly number[];
  /** True if it combines several parts to protect a small one. */
  readonly isMerged?: boolean;
}

/** The mean monthly bill of some members at today's use, under today's tariff and under another. */
export interface MeanBills {
  readonly label: string;
  readonly members: number;
  readonly before: number;
  readonly after: number;
  readonly isMerged: boolean;
}

interface Payers {
  readonly members: number;
  readonly more: number;
  readonly less: number | null;
}

const FIFTHS = {
  use: ['lightest users', 'light users', 'average users', 'heavy users', 'heaviest users'],
  income: ['poorest fifth', 'lower middle', 'middle fifth', 'upper middle', 'richest fifth'],
};
const HALVES = {
  use: ['lighter users', 'heavier users'],
  income: ['poorer half', 'richer half'],
};
const RANK_FIELDS = {
  fifths: { use: 'useQuintile', income: 'quintile' },
  halves: { use: 'useHalf', income: 'incomeHalf' },
} as const;
const UNKNOWN_INCOME = 'income unknown';

const CENTS = { minimumFractionDigits: 2, maximumFractionDigits: 2 };
const AMOUNT = new Intl.NumberFormat('en', CENTS);
const CHANGE = new Intl.NumberFormat('en', { ...CENTS, signDisplay: 'exceptZero' });
const PRICE = new Intl.NumberFormat('en', { minimumFractionDigits: 2, maximumFractionDigits: 6 });

export function formatCents(amount: number): string {
  return AMOUNT.format(amount);
}

export function formatChange(amount: number): string {
  return CHANGE.format(amount).replace('-', '−');
}

/** Returns the vote that adopted the last tariff. If today's tariff stays, it returns the best supported of `tariffs`. */
export function findDecidingVote({ adopted, votes, tariffs }: TariffChoice): TariffVote | undefined {
  if (adopted !== null) return votes[adopted.vote ?? -1];
  return findBestSupported(votes.filter(({ tariff }) => tariffs.some(({ name }) => name === tariff)));
}

/** Returns the tariff that a summary compares with today's: the adopted one, or else the best supported. */
export function findFeatured(choice: TariffChoice): ComparedTariff {
  const { tariffs, adopted } = choice;
  const name = adopted?.name ?? findDecidingVote(choice)?.tariff;
  return tariffs.find((one) => one.name === name) ?? tariffs.at(-1)!;
}

/** Returns all tariffs, with the featured one first. */
export function orderTariffs(choice: TariffChoice): ComparedTariff[] {
  return [...new Set([findFeatured(choice), ...choice.tariffs])];
}

export function countMembers(cohorts: readonly BillRecord[]): number {
  return sum(cohorts, ({ members }) => members);
}

/** Counts the members who pay less, more and the same at today's use. A saved run may have counted only one side. */
export function countPayers(cohorts: readonly BillRecord[]): Payers {
  const isCounted = cohorts.every(({ payLessAtSameUse }) => payLessAtSameUse !== null);
  return {
    members: countMembers(cohorts),
    more: sum(cohorts, ({ payMoreAtSameUse }) => payMoreAtSameUse),
    less: isCounted ? sum(cohorts, ({ payLessAtSameUse }) => payLessAtSameUse) : null,
  };
}

/** Divides cohorts by group, or into fifths or halves by use or income. Returns no part if there would be only one. */
export function splitCohorts(cohorts: readonly BillRecord[], split: Split, grain: Grain = 'fifths'): Part[] {
  const all = [...cohorts.keys()];
  const parts = split === 'group' ? groups(all, (i) => cohorts[i].group || 'without a group') : rank(split);
  return parts.length < 2 ? [] : parts.map(([label, own]) => ({ label, cohorts: own }));

  function rank(by: 'use' | 'income'): [string, number[]][] {
    const field = RANK_FIELDS[grain][by];
    const labels = (grain === 'fifths' ? FIFTHS : HALVES)[by];
    // An unknown income has rank 0, and comes last.
    const rankOf = (i: number): number => cohorts[i][field] || Infinity;
    all.sort((a, b) => rankOf(a) - rankOf(b) || a - b);
    return groups(all, (i) => labels[rankOf(i) - 1] ?? UNKNOWN_INCOME);
  }
}

export function everyoneOf(cohorts: readonly BillRecord[]): Part {
  return { label: 'all members', cohorts: [...cohorts.keys()] };
}

function sumPart(
  cohorts: readonly BillRecord[],
  part: Part,
  field: 'members' | 'billsBefore' | 'billsAtSameUse',
): number {
  return sum(part.cohorts, (i) => cohorts[i][field]);
}

export function meanBillsOf(cohorts: readonly BillRecord[], part: Part): MeanBills {
  const members = sumPart(cohorts, part, 'members');
  return {
    label: part.label,
    members,
    before: sumPart(cohorts, part, 'billsBefore') / members,
    after: sumPart(cohorts, part, 'billsAtSameUse') / members,
    isMerged: part.isMerged === true,
  };
}

/** A change is the difference of the rounded means, so that each row adds up and all pages agree. */
export function roundToCents({ before, after, ...rest }: MeanBills): MeanBills {
  return { ...rest, before: Math.round(100 * before) / 100, after: Math.round(100 * after) / 100 };
}

/** Leaves out the parts that have no members. */
export function listMeanBills(cohorts: readonly BillRecord[], parts: readonly Part[]): MeanBills[] {
  return parts.map((part) => roundToCents(meanBillsOf(cohorts, part))).filter(({ members }) => members > 0);
}

/** Compares the two ends of a split by use or income, or the groups whose bills rise and fall most. Skips merged rows. */
export function describeSplit(split: Split, rows: readonly MeanBills[], currency: string): string[] {
  const change = ({ before, after }: MeanBills): number => after - before;
  const known = rows.filter(({ label, isMerged }) =>
    split === 'group' ? !isMerged : label !== UNKNOWN_INCOME,
  );
  if (known.length < 2) return [];
  const ends =
    split === 'group'
      ? [1, -1].map((sign) => greatest(known, (one) => sign * change(one))!)
      : [known[0], known.at(-1)!];
  const stays = ({ before, after }: MeanBills): boolean => formatCents(before) === formatCents(after);
  if (ends.every(stays) || ends.some(({ isMerged }) => isMerged)) return [];
  const clauses = [...new Set(ends)].map((one, i) => {
    const who = split === 'group' ? `“${one.label}”` : `the ${one.label}`;
    const end = `${formatCents(one.after)}\u00a0${currency} for ${who}`;
    if (stays(one)) return `stays at ${end}`;
    return `${i === 0 || stays(ends[0]) ? 'goes ' : ''}from ${formatCents(one.before)} to ${end}`;
  });
  return [`The mean monthly bill ${clauses.join(', and ')}.`];
}

/** Says whether a tariff raises or lowers the sum of the bills. */
export function describeTotal({ members, before, after }: MeanBills, currency: string): string {
  const [from, to] = [before, after].map((mean) => formatFigure(Math.round(members * mean)));
  return from === to
    ? `The sum of all bills stays at ${to}\u00a0${currency} a month.`
    : `The sum of all bills ${after > before ? 'rises' : 'falls'} from ${from} to ${to}\u00a0${currency} a month.`;
}

/** Returns e.g. `2.00 EUR a month, plus 0.0075 EUR per 1,000 tokens`. */
export function describePrices(
  { fixed, lifeline, prepaidTokens, blocks }: TariffPrices,
  currency: string,
): string {
  const fee = `${PRICE.format(fixed)}\u00a0${currency} a month`;
  if (blocks.every(({ price }) => price === 0)) return `${fee}, with no charge for use`;
  const included = prepaidTokens === 0 ? '' : ` including ${formatFigure(prepaidTokens)} tokens`;
  const tokens = prepaidTokens === 0 ? 'tokens' : 'further tokens';
  const steps = blocks.map(({ upToTokens, price }, i) => {
    const limit = upToTokens === null ? '' : ` up to ${formatFigure(upToTokens)} ${tokens}`;
    return `${PRICE.format(price)}\u00a0${currency}${i === 0 ? ` per 1,000 ${tokens}` : ''}${limit}`;
  });
  const free = lifeline === 0 ? '' : `; ${formatFigure(lifeline)} requests a day are free`;
  return `${fee}${included}, plus ${steps.join(', then ')}${free}`;
}

export const BILLS_HEADER = ['', 'members', 'today', 'new bill', 'change', 'pay more', 'pay less'];

export function explainBills(currency: string): string {
  return `Mean bills in ${currency} a month, for today's members at today's use.`;
}

/** Returns the rows under `BILLS_HEADER`. */
export function listBillRows({ cohorts }: ComparedTariff, splits: readonly Split[]): string[][] {
  const parts = [...splits.flatMap((split) => splitCohorts(cohorts, split)), everyoneOf(cohorts)];
  return parts
    .filter((part) => sumPart(cohorts, part, 'members') > 0)
    .map((part) => {
      const { label, members, before, after } = roundToCents(meanBillsOf(cohorts, part));
      const { more, less } = countPayers(part.cohorts.map((i) => cohorts[i]));
      return [
        label,
        formatFigure(members),
        formatCents(before),
        formatCents(after),
        formatChange(after - before),
        formatFigure(more),
        less === null ? 'unknown' : formatFigure(less),
      ];
    });
}
