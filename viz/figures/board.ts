/**
 * The data of the board's page. The file embeds nothing else, so every figure about members must pass through
 * disclosure.ts on its way here. The run's warnings are left out, because they can describe small groups.
 */
import { sum } from 'd3-array';
import type { EqualRevenueRecord } from '../../sim/aggregate/equal-revenue.ts';
import type { ComparedTariff, TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import type { AggregateRun } from './aggregate-charts.ts';
import type { Opening } from './aggregate-summary.ts';
import {
  describeLowIncomes,
  describeMiss,
  describeMonth,
  describeUnpaid,
  describeUse,
  nameReference,
  totalOf,
} from './bill-basis.ts';
import {
  countMembers,
  describePrices,
  describeSplit,
  describeTotal,
  everyoneOf,
  explainBills,
  findFeatured,
  listMeanBills,
  meanBillsOf,
  orderTariffs,
  roundToCents,
  type MeanBills,
  type Split,
} from './bills.ts';
import { isSafeAlone, selectSplits, selectTariffs, type Selection } from './board-selection.ts';
import { counted } from './chart.ts';
import { isFew, maskCounts, MIN_MEMBERS } from './disclosure.ts';
import { explainIncomes } from './incomes.ts';
import { capitalize, quoteTariff, uncapitalize } from './names.ts';
import { describeOtherVotes, describeOutcome, listSplits } from './tariff-decision.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export interface Board {
  readonly kind: 'board';
  readonly scenario: string;
  readonly about: string;
  readonly currency: string;
  readonly clusters: readonly BoardCluster[];
  readonly notes: readonly string[];
}

export interface BoardCluster {
  readonly name: string;
  readonly opening: Opening<string>;
  readonly todaysPrices: string;
  /** The adopted tariff comes first. */
  readonly tariffs: readonly BoardTariff[];
  /** Says which figures are withheld, and why. */
  readonly notes: readonly string[];
}

export interface BoardTariff {
  readonly name: string;
  readonly isAdopted: boolean;
  readonly prices: string;
  /** Says how many members would pay less, more and the same, in which month and with which change in use. */
  readonly payers: string;
  /** Null if the amounts are withheld. */
  readonly everyone: MeanBills | null;
  readonly splits: readonly { readonly split: Split; readonly rows: readonly MeanBills[] }[];
}

/** Returns null if no cluster with at least five members has a tariff to compare with today's. */
export function boardOf(run: AggregateRun): Board | null {
  const { scenario, about, currency, seed, version, tariffChoices = [] } = run;
  const shown = tariffChoices.filter((choice) => countMembers(findFeatured(choice).cohorts) >= MIN_MEMBERS);
  if (shown.length === 0) return null;
  const warnings = run.warnings.length;
  const notes = [
    explainBills(currency),
    'Users are ranked by their demand, in five groups of equal size.',
    withoutCounts(explainIncomes(run)),
    `This is one simulation (seed ${seed}, Watershed ${version}). How members respond to prices, leave and vote is assumed, not measured.`,
    ...(warnings === 0
      ? []
      : [
          `The simulation gave ${counted(warnings, 'warning')}. Ask the person who ran it, because this page omits warnings to protect small groups.`,
        ]),
    ...(shown.length < tariffChoices.length
      ? [`Clusters with fewer than ${MIN_MEMBERS} members are left out.`]
      : []),
    `Every amount on this page and in this file covers at least ${MIN_MEMBERS} members. If it includes charges for use, at least ${MIN_MEMBERS} members have one.`,
  ];
  return {
    kind: 'board',
    scenario,
    about,
    currency,
    clusters: shown.map((one) => describeCluster(run, one)),
    notes,
  };
}

/** The number of incomes from one source can be below five. */
function withoutCounts(sources: string): string {
  return sources.replace(/^Of \d+ /, 'Of the ').replace(/\d+/g, 'some');
}

function describeCluster(run: AggregateRun, choice: TariffChoice): BoardCluster {
  const selection = selectTariffs(choice);
  const { splits, notes } = selectSplits(listSplits(run), selection);
  const tariffs = orderTariffs(choice).map((tariff): BoardTariff => {
    const { name, cohorts } = tariff;
    const isSafe = selection.safe.includes(tariff);
    if (!isSafe)
      notes.push(
        `The bills under ${quoteTariff(name)} are withheld, because ${isSafeAlone(tariff) ? "together with another tariff's " : ''}they could reveal those of fewer than ${MIN_MEMBERS} members.`,
      );
    return {
      name,
      isAdopted: name === choice.adopted?.name,
      prices: describeSafePrices(choice, tariff, isSafe, run.currency),
      payers:
        countMembers(cohorts) < MIN_MEMBERS
          ? `In month ${tariff.month}, there are too few members for a comparison.`
          : [
              describePayers(tariff),
              describeSafeBasis(tariff, selection, run.currency),
              ...describeSafeUnpaid(tariff, selection, run.currency),
            ].join(' '),
      everyone: isSafe ? roundToCents(meanBillsOf(cohorts, everyoneOf(cohorts))) : null,
      splits: isSafe
        ? splits.map(({ split, parts }) => ({ split, rows: listMeanBills(cohorts, parts) }))
        : [],
    };
  });
  return {
    name: choice.cluster,
    opening: openingOf(run, choice, tariffs),
    todaysPrices: `${describePrices(choice.today, run.currency)}.`,
    tariffs,
    notes,
  };
}

function describePayers({ name, cohorts }: ComparedTariff): string {
  const [members, less, more] = (['members', 'payLess', 'payMore'] as const).map((field) =>
    sum(cohorts, (one) => one[field]),
  );
  const verbs = ['less than today', 'more than today', 'the same'];
  const clauses = maskCounts([less, more, members - less - more])
    .map((count, i) => `${count} would pay ${verbs[i]}`)
    .filter((clause) => clause !== 'nobody would pay the same')
    .sort((a, b) => Number(a.startsWith('the others')) - Number(b.startsWith('the others')));
  return `Under ${quoteTariff(name)}, of ${counted(members, 'member')}, ${new Intl.ListFormat('en').format(clauses)}.`;
}

function describeSafeBasis(tariff: ComparedTariff, { safeAtSameUse }: Selection, currency: string): string {
  if (safeAtSameUse.includes(tariff) || tariff.cohorts.every(({ responding }) => responding === 0))
    return describeUse([tariff], currency, maskCount);
  const more = sum(tariff.cohorts, ({ payMoreAtSameUse }) => payMoreAtSameUse);
  return (
    `${describeMonth([tariff])}, and assume a change in use that is withheld to protect a small group. ` +
    `At unchanged use, ${maskCount(more, countMembers(tariff.cohorts))} would pay more.`
  );
}

/**
 * A higher fixed charge only adds debtors. So if two tariffs' debtors differ by a few, the difference of the unpaid
 * amounts would reveal their budgets, and with them their incomes.
 */
function describeSafeUnpaid(tariff: ComparedTariff, { safe }: Selection, currency: string): string[] {
  const sentences = describeUnpaid([tariff], currency);
  const debtors = totalOf([tariff], 'debtors');
  const earlier = safe.slice(0, safe.indexOf(tariff)).map((one) => totalOf([one], 'debtors'));
  const isSafe =
    safe.includes(tariff) && debtors >= MIN_MEMBERS && !earlier.some((one) => isFew(Math.abs(debtors - one)));
  return isSafe || sentences.length === 0
    ? sentences
    : ['Part of the new bills is assumed to go unpaid. The amount is withheld to protect a small group.'];
}

function maskCount(count: number, members: number): string {
  const [masked] = maskCounts([count, members - count]);
  if (isFew(count)) return `fewer than ${MIN_MEMBERS}`;
  return masked === 'the others' ? `all but fewer than ${MIN_MEMBERS}` : masked;
}

/** A price that was set for equal revenue reveals as much as the sum of the bills. */
function describeSafePrices(
  choice: TariffChoice,
  tariff: ComparedTariff,
  isSafe: boolean,
  currency: string,
): string {
  const { equalRevenue } = tariff;
  if (equalRevenue === null) return `${describePrices(tariff, currency)}.`;
  return isSafe
    ? `${describePrices(tariff, currency)}. ${describeFoundPrice(choice, equalRevenue)}`
    : `The prices are withheld, because the search for equal revenue could reveal the use of fewer than ${MIN_MEMBERS} members.`;
}

/** The record's own text has exact sums, which have not passed the checks for small groups. */
function describeFoundPrice(choice: TariffChoice, found: EqualRevenueRecord): string {
  const price = { fixed: 'monthly charge', blocks: 'price of use' }[found.moved] ?? `price of ${found.moved}`;
  return found.isReached
    ? `The ${price} was set to raise the same revenue as ${nameReference(choice, found)}.`
    : `No ${price} raises the same revenue as ${nameReference(choice, found)}; this one comes closest.`;
}

/** `shown` is in the order of `orderTariffs`. */
function describeSafeMisses(choice: TariffChoice, shown: readonly BoardTariff[], currency: string): string[] {
  return orderTariffs(choice).flatMap(({ equalRevenue, cohorts }, i) => {
    if (equalRevenue === null || equalRevenue.isReached) return [];
    const miss = `${describeMiss(choice, equalRevenue)}.`;
    if (shown[i].everyone === null) return miss;
    return `${miss} ${describeTotal(meanBillsOf(cohorts, everyoneOf(cohorts)), currency)}`;
  });
}

function openingOf(
  run: AggregateRun,
  choice: TariffChoice,
  tariffs: readonly BoardTariff[],
): Opening<string> {
  const [featured] = tariffs;
  const hasTally = hasSafeTallies(run, choice);
  const outcome = describeOutcome(choice, run.months.at(-1)?.month ?? 0, hasTally);
  const { splits, everyone } = featured;
  const { cohorts } = findFeatured(choice);
  const incomplete = 'The simulation stopped early or failed a check, so do not rely on this page.';
  return {
    what: [
      ...(run.verdict === 'pass' ? [] : [incomplete]),
      ...describeSafeMisses(choice, tariffs, run.currency),
      outcome.startsWith('In ')
        ? `In the simulation of ${outcome.slice('In '.length)}`
        : `In the simulation, ${uncapitalize(outcome)}`,
      featured.payers,
      ...describeLowIncomes([findFeatured(choice)], maskCount),
    ],
    why: [
      ...splits.flatMap(({ split, rows }) => describeSplit(split, rows, run.currency)),
      ...(everyone === null ? [] : [describeTotal(meanBillsOf(cohorts, everyoneOf(cohorts)), run.currency)]),
      ...describeOtherVotes(choice, hasTally),
    ],
    also: describeOutlook(run, choice),
    checks: [],
  };
}

/** Returns false if one to four members voted for, or against, some tariff. Weights would hide that in the tally. */
function hasSafeTallies({ assembly = [] }: AggregateRun, { cluster, votes }: TariffChoice): boolean {
  return votes.every(({ proposal }) => {
    const own = assembly.filter((one) => one.cluster === cluster && one.proposal === proposal);
    const [members, yes, no] = (['members', 'yes', 'no'] as const).map((field) =>
      sum(own, (one) => one[field]),
    );
    return ![yes, no, members - yes - no].some(isFew);
  });
}

/** Amounts are rounded to two digits, so that they do not reveal the bills of a few members who left. */
function describeOutlook(
  { months, currency }: AggregateRun,
  { cluster, adopted, tariffs }: TariffChoice,
): string[] {
  const own = months.filter((one) => one.cluster === cluster);
  const last = own.at(-1);
  if (last === undefined) return [];
  const change = last.subscribers - own[0].subscribers;
  const size = isFew(Math.abs(change)) ? `fewer than ${MIN_MEMBERS}` : formatFigure(Math.abs(change));
  const members = isFew(last.subscribers)
    ? `fewer than ${MIN_MEMBERS} members remain`
    : `membership ${change === 0 ? 'is unchanged' : `has ${change < 0 ? 'fallen' : 'risen'} by ${size}`}`;
  const under = adopted === null ? `under ${quoteTariff(FIRST_TARIFF)}, ` : '';
  // Cash adds up the bills under the tariffs in force. Every comparison covers those under today's.
  const inForce = tariffs.filter(({ name }) => own.some(({ tariff }) => tariff === name));
  const isCashSafe = tariffs.some(isSafeAlone) && inForce.every(isSafeAlone);
  const amount = `${formatFigure(Number(last.cash.toPrecision(2)))}\u00a0${currency}`;
  const cash = isCashSafe ? `, and cash stands at about ${amount}` : '';
  const closed = last.status === 'insolvent' ? ` ${capitalize(cluster)} has become insolvent.` : '';
  return [`After ${counted(last.month, 'month')}, ${under}${members}${cash}.${closed}`];
}
