/**
 * The data of the board's page. The file embeds nothing else, so every figure about members must pass through
 * disclosure.ts on its way here. The run's warnings are left out, because they can describe small groups.
 */
import { sum } from 'd3-array';
import type { ComparedTariff, TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import type { AggregateRun } from './aggregate-charts.ts';
import type { Opening } from './aggregate-summary.ts';
import {
  describePrices,
  describeSplit,
  describeTotal,
  everyoneOf,
  explainBills,
  findFeatured,
  meanBillsOf,
  splitCohorts,
  type MeanBills,
  type Part,
  type Split,
} from './bills.ts';
import { counted, formatNumber } from './chart.ts';
import {
  isFew,
  maskCounts,
  mergeSmallParts,
  MIN_MEMBERS,
  resistsSubtraction,
  type Population,
} from './disclosure.ts';
import { explainIncomes } from './incomes.ts';
import { capitalize, quoteTariff, uncapitalize } from './names.ts';
import { describeOtherVotes, describeOutcome, listSplits } from './tariff-decision.ts';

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
  /** Says how many members would pay less, more and the same. */
  readonly payers: string;
  /** Null if the amounts are withheld. */
  readonly everyone: MeanBills | null;
  readonly splits: readonly { readonly split: Split; readonly rows: readonly MeanBills[] }[];
}

/** Returns null if no cluster with at least five members has a tariff to compare with today's. */
export function boardOf(run: AggregateRun): Board | null {
  const { scenario, about, currency, seed, version, tariffChoices = [] } = run;
  const shown = tariffChoices.filter(
    ({ tariffs }) => sum(tariffs[0].cohorts, ({ members }) => members) >= MIN_MEMBERS,
  );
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
    `Every amount on this page and in this file covers at least ${MIN_MEMBERS} members.`,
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
  const { populations, safe } = selectTariffs(choice);
  const { splits, notes } = selectSplits(run, choice, populations);
  const tariffs = orderTariffs(choice).map((tariff): BoardTariff => {
    const meansOf = (part: Part): MeanBills => roundToCents(meanBillsOf(tariff.cohorts, part));
    const isSafe = safe.includes(tariff);
    if (!isSafe)
      notes.push(
        `The bills under ${quoteTariff(tariff.name)} are withheld, because they differ from another tariff's for fewer than ${MIN_MEMBERS} members.`,
      );
    const found = run.equalRevenue?.findLast(
      (one) => one.cluster === choice.cluster && one.tariff === tariff.name,
    );
    return {
      name: tariff.name,
      isAdopted: tariff.name === choice.adopted?.name,
      prices: `${describePrices(tariff, run.currency)}.${found === undefined ? '' : ` ${describeFoundPrice(found)}`}`,
      payers: describePayers(tariff),
      everyone: isSafe ? meansOf(everyoneOf(tariff.cohorts)) : null,
      splits: isSafe ? splits.map(({ split, parts }) => ({ split, rows: parts.map(meansOf) })) : [],
    };
  });
  return {
    name: choice.cluster,
    opening: openingOf(run, choice, tariffs[0]),
    todaysPrices: `${describePrices(choice.today, run.currency)}.`,
    tariffs,
    notes,
  };
}

function orderTariffs(choice: TariffChoice): ComparedTariff[] {
  return [...new Set([findFeatured(choice), ...choice.tariffs])];
}

function roundToCents({ before, after, ...rest }: MeanBills): MeanBills {
  return { ...rest, before: Math.round(100 * before) / 100, after: Math.round(100 * after) / 100 };
}

/** Selects tariffs whose bills differ pairwise, and from today's, for nobody or for at least five members. */
function selectTariffs(choice: TariffChoice): { safe: ComparedTariff[]; populations: Population[] } {
  const { tariffs } = choice;
  const differing = (one: ComparedTariff, other: ComparedTariff): Population => {
    const [earlier, later] = [one, other].map((tariff) => tariffs.indexOf(tariff)).sort((a, b) => a - b);
    return tariffs[later].cohorts.map((cohort) => cohort.differing[earlier]);
  };
  const safe: ComparedTariff[] = [];
  const populations: Population[] = [tariffs[0].cohorts.map(({ members }) => members)];
  for (const tariff of orderTariffs(choice)) {
    const changed = tariff.cohorts.map(({ payMore, payLess }) => payMore + payLess);
    const added = [changed, ...safe.map((other) => differing(tariff, other))];
    if (added.some((population) => isFew(sum(population)))) continue;
    safe.push(tariff);
    populations.push(...added);
  }
  return { safe, populations };
}

/** Adds one split after another, unless its totals reveal a small group together with the earlier ones. */
function selectSplits(
  run: AggregateRun,
  { tariffs: [{ cohorts }] }: TariffChoice,
  populations: readonly Population[],
): { splits: { split: Split; parts: Part[] }[]; notes: string[] } {
  const splits: { split: Split; parts: Part[] }[] = [];
  const notes: string[] = [];
  for (const split of listSplits(run)) {
    const all = splitCohorts(cohorts, split);
    if (all.length === 0) continue;
    const parts = mergeSmallParts(all, populations, split !== 'group');
    const together = [...splits.flatMap((one) => one.parts), ...parts];
    // Parts of one split do not overlap, so merging alone makes the first split safe.
    const isSafe = splits.length === 0 || populations.every((one) => resistsSubtraction(together, one));
    if (parts.length > 1 && isSafe) splits.push({ split, parts });
    else
      notes.push(
        `Bills by ${split} are withheld, because they could reveal those of fewer than ${MIN_MEMBERS} members.`,
      );
  }
  return { splits, notes };
}

function describePayers({ name, cohorts }: ComparedTariff): string {
  const [members, less, more] = (['members', 'payLess', 'payMore'] as const).map((field) =>
    sum(cohorts, (one) => one[field]),
  );
  const verbs = ['less than today', 'more than today', 'the same'];
  const clauses = maskCounts([less, more, members - less - more])
    .map((count, i) => `${count} would pay ${verbs[i]}`)
    .filter((clause) => !clause.startsWith('0 '))
    .sort((a, b) => Number(a.startsWith('the others')) - Number(b.startsWith('the others')));
  return `Under ${quoteTariff(name)}, of ${counted(members, 'member')}, ${new Intl.ListFormat('en').format(clauses)}.`;
}

/** The record's own text has exact revenues of a later month, whose difference from today's could be one member's. */
function describeFoundPrice({ moved, isReached }: NonNullable<AggregateRun['equalRevenue']>[number]): string {
  const price = { fixed: 'monthly charge', blocks: 'price of use' }[moved] ?? `price of ${moved}`;
  return isReached
    ? `The ${price} was set to raise the same revenue as the tariff in force.`
    : `No ${price} raises the same revenue as the tariff in force; this one comes closest.`;
}

function openingOf(run: AggregateRun, choice: TariffChoice, featured: BoardTariff): Opening<string> {
  const hasTally = hasSafeTallies(run, choice);
  const outcome = describeOutcome(choice, run.months.at(-1)?.month ?? 0, hasTally);
  const { splits, everyone } = featured;
  const { cohorts } = findFeatured(choice);
  const incomplete = 'The simulation stopped early or failed a check, so do not rely on this page.';
  return {
    what: [
      ...(run.verdict === 'pass' ? [] : [incomplete]),
      `In the simulation, ${uncapitalize(outcome)}`,
      featured.payers,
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
function describeOutlook({ months, currency }: AggregateRun, { cluster, adopted }: TariffChoice): string[] {
  const own = months.filter((one) => one.cluster === cluster);
  const last = own.at(-1);
  if (last === undefined) return [];
  const change = last.subscribers - own[0].subscribers;
  const size = isFew(Math.abs(change)) ? `fewer than ${MIN_MEMBERS}` : formatNumber(Math.abs(change));
  const members = isFew(last.subscribers)
    ? `fewer than ${MIN_MEMBERS} members remain`
    : `membership ${change === 0 ? 'is unchanged' : `has ${change < 0 ? 'fallen' : 'risen'} by ${size}`}`;
  const under = adopted === null ? `under ${quoteTariff(FIRST_TARIFF)}, ` : '';
  const cash = formatNumber(Number(last.cash.toPrecision(2)));
  const closed = last.status === 'insolvent' ? ` ${capitalize(cluster)} has become insolvent.` : '';
  return [
    `After ${counted(last.month, 'month')}, ${under}${members}, and cash stands at about ${cash}\u00a0${currency}.${closed}`,
  ];
}
