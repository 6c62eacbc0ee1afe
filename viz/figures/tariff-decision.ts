/** Says which tariff was adopted, against what and by whom, and who pays more or less than today. */
import { groups, sum } from 'd3-array';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { BillRecord } from '../../sim/aggregate/bill-comparison.ts';
import type { ComparedTariff, TariffChoice, TariffVote } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF, isAdoption } from '../../sim/aggregate/tariff-name.ts';
import { hasUseSplit } from './aggregate-charts.ts';
import { describeBasis, describeLowIncomes, describeMisses } from './bill-basis.ts';
import {
  countMembers,
  countPayers,
  describePrices,
  describeSplit,
  describeTotal,
  everyoneOf,
  findDecidingVote,
  findFeatured,
  listMeanBills,
  meanBillsOf,
  splitCohorts,
  type Split,
} from './bills.ts';
import { counted } from './chart.ts';
import { hasIncomes } from './incomes.ts';
import { capitalize, listSome, quoteTariff, uncapitalize } from './names.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** The sentences under "What happened" and "Why". */
export interface Decision {
  readonly what: readonly string[];
  readonly why: readonly string[];
}

/** A longer list of votes is counted instead of told. */
const MAX_OTHER_VOTES = 2;
const TODAY = quoteTariff(FIRST_TARIFF);

/** Returns the ways in which a run's members can be told apart. */
export function listSplits(run: AggregateResult): Split[] {
  return [
    ...(hasUseSplit(run) ? ['use' as const] : []),
    'group',
    ...(hasIncomes(run) ? ['income' as const] : []),
  ];
}

export function votersOf(choices: readonly TariffChoice[]): 'members' | 'operators' | 'voters' {
  const [first, ...others] = new Set(
    choices.flatMap(({ votes }) => votes.map(({ rival }) => rival !== null)),
  );
  return others.length > 0 ? 'voters' : first ? 'members' : 'operators';
}

export function describeTally(winning: number, losing: number): string {
  return `by ${counted(winning, 'vote')} to ${formatFigure(losing)}`;
}

/** Describes a vote on a tariff that was not the one finally adopted. */
function describeVote({ tariff, rival, outcome, yes, no, note }: TariffVote, hasTally: boolean): string {
  const name = quoteTariff(tariff);
  const tally = hasTally ? `, with ${counted(yes, 'vote')} for it and ${formatFigure(no)} against` : '';
  if (outcome === 'no quorum') return `the vote on ${name} missed the quorum`;
  if (outcome === 'not counted') return `the vote on ${name} was not counted, because ${note}`;
  if (outcome === 'rejected' && yes + no === 0) return `nobody voted for or against ${name}`;
  if (outcome === 'rejected')
    return `${name} ${rival === null ? 'was rejected' : `lost to ${quoteTariff(rival)}`}${tally}`;
  const won = `${name} ${rival === null ? 'passed' : `beat ${quoteTariff(rival)}`}${tally}`;
  return isAdoption({ note }) ? won : `${won}, but it breaks the protocol's limits on tariffs`;
}

/** Says why a cluster without a vote has no new tariff. */
export function describeRefusals({ tariffs }: TariffChoice): string {
  const refused = tariffs.filter(({ brokenLimit }) => brokenLimit !== null);
  if (refused.length === 0) return 'no other was adopted';
  const limit = refused.every(({ brokenLimit }) => brokenLimit === 'rise')
    ? 'limit on price rises'
    : 'limits on tariffs';
  const names = listSome(refused.map(({ name }) => quoteTariff(name)));
  return `${names} ${refused.length === 1 ? 'breaks' : 'break'} the protocol's ${limit}`;
}

/** Says what one cluster decided. */
function describeOutcome(choice: TariffChoice, lastMonth: number): string {
  const { cluster, adopted, votes } = choice;
  const vote = findDecidingVote(choice);
  const voters = `The ${votersOf([choice])} of ${cluster}`;
  if (adopted === null) {
    if (vote === undefined) return `In ${cluster}, ${TODAY} stays: ${describeRefusals(choice)}.`;
    const subject = vote.outcome === 'rejected' ? `${voters} kept ${TODAY}` : `In ${cluster}, ${TODAY} stays`;
    return `${subject}: ${describeVote(vote, true)}.`;
  }
  const name = quoteTariff(adopted.name);
  const start = `month ${adopted.month}${adopted.month > lastMonth ? ', after the run' : ''}`;
  if (vote === undefined) return `In ${cluster}, the tariff ${name} applies from ${start}, without a vote.`;
  const earlier = votes.slice(0, adopted.vote!).findLast(isAdoption);
  const rival = quoteTariff(vote.rival ?? earlier?.tariff ?? choice.opening);
  return `${voters} chose the tariff ${name} over ${rival}, ${describeTally(vote.yes, vote.no)}. It applies from ${start}.`;
}

/** Describes a cluster's other votes on tariffs. */
function describeOtherVotes(choice: TariffChoice): string[] {
  const others = choice.votes.filter((one) => one !== findDecidingVote(choice));
  if (others.length <= MAX_OTHER_VOTES)
    return others.map((one) => `In month ${one.month}, ${describeVote(one, true)}.`);
  const passed = sum(others, ({ outcome }) => Number(outcome === 'passed'));
  return [`Of the ${others.length} other proposed tariffs, ${passed} passed.`];
}

/** Says how many voters the deciding vote suited, and how many took part. */
function describeSupport(choice: TariffChoice): string[] {
  const vote = findDecidingVote(choice);
  if (vote === undefined || vote.wantedBy === null) return [];
  const { month, tariff, rival, wantedBy, operators, turnout, electorate } = vote;
  const share = `${formatFigure(wantedBy)} of ${counted(operators, rival === null ? 'operator' : 'member')}`;
  const stance =
    rival === null
      ? `privately favoured ${quoteTariff(tariff)}`
      : `stood to gain from ${quoteTariff(tariff)} compared with ${quoteTariff(rival)}`;
  return [
    `At the vote (month ${month}), ${share} ${stance}, and turnout was ${Math.round((100 * turnout) / electorate) || 0}\u00a0%.`,
  ];
}

/** Counts who pays more, less or the same at today's use. A tariff that is not in force gets the conditional. */
function describePayers(cohorts: readonly BillRecord[], under: string, isAdopted: boolean): string {
  const { members, more, less } = countPayers(cohorts);
  const pay = (count: number): string => (!isAdopted ? 'would pay' : count === 1 ? 'pays' : 'pay');
  const start = `Under ${under}, at today's use,`;
  if (less === null)
    return `${start} ${formatFigure(more)} of ${counted(members, 'member')} ${pay(more)} more than today.`;
  const same = members - more - less;
  const rest = same === 0 ? '' : ` The other ${formatFigure(same)} ${pay(same)} the same.`;
  return `${start} ${formatFigure(less)} of ${counted(members, 'member')} ${pay(less)} less than today, and ${formatFigure(more)} ${pay(more)} more.${rest}`;
}

function describeBills(run: AggregateResult, cohorts: readonly BillRecord[], under: string): string[] {
  const splits = listSplits(run).filter((split) => split !== 'income');
  const [first, ...others] = [
    ...splits.flatMap((split) =>
      describeSplit(split, listMeanBills(cohorts, splitCohorts(cohorts, split)), run.currency),
    ),
    describeTotal(meanBillsOf(cohorts, everyoneOf(cohorts)), run.currency),
  ];
  return [`Under ${under}, at today's use, ${uncapitalize(first)}`, ...others];
}

/** Says who pays more or less under a tariff, and how the mean bills change. */
function compareWithToday(run: AggregateResult, choice: TariffChoice, tariff: ComparedTariff): Decision {
  const { name, cohorts } = tariff;
  if (countMembers(cohorts) === 0) return { what: [], why: [] };
  return {
    what: [
      describePayers(cohorts, quoteTariff(name), name === choice.adopted?.name),
      describeBasis([tariff], run.currency),
      ...describeLowIncomes([tariff]),
    ],
    why: describeBills(run, cohorts, quoteTariff(name)),
  };
}

/** Gives the rival, prices and bills of a vote's tariff. A run keeps prices and bills only for the last vote on each. */
export function explainTariffVote(run: AggregateResult, choice: TariffChoice, vote: TariffVote): string[] {
  const isDeciding = vote === findDecidingVote(choice);
  const outcome = isDeciding
    ? describeOutcome(choice, run.months.at(-1)?.month ?? 0)
    : `${capitalize(describeVote(vote, false))}.`;
  const tariff = choice.tariffs.find(({ name }) => name === vote.tariff);
  if (tariff === undefined || vote !== choice.votes.findLast((one) => one.tariff === vote.tariff))
    return [outcome];
  const { what, why } = compareWithToday(run, choice, tariff);
  return [
    outcome,
    `${capitalize(TODAY)} costs ${describePrices(choice.today, run.currency)}.`,
    `${quoteTariff(tariff.name)} costs ${describePrices(tariff, run.currency)}.`,
    ...(tariff.equalRevenue === null ? [] : [tariff.equalRevenue.text]),
    ...what,
    ...why,
  ];
}

function describeOneCluster(run: AggregateResult, choice: TariffChoice): Decision {
  const outcome = describeOutcome(choice, run.months.at(-1)?.month ?? 0);
  const votes = [...describeSupport(choice), ...describeOtherVotes(choice)];
  const { what, why } = compareWithToday(run, choice, findFeatured(choice));
  return { what: [outcome, ...what], why: [...votes, ...why] };
}

function describeSeveralClusters(run: AggregateResult, choices: readonly TariffChoice[]): Decision {
  const changed = choices.filter(({ adopted }) => adopted !== null);
  const kept = listSome(choices.filter(({ adopted }) => adopted === null).map(({ cluster }) => cluster));
  const votes = choices.flatMap((one) => one.votes);
  const passed = sum(votes, ({ outcome }) => Number(outcome === 'passed'));
  const why = votes.length === 0 ? [] : [`Of ${counted(votes.length, 'proposed tariff')}, ${passed} passed.`];
  if (changed.length === 0) return { what: [`${capitalize(TODAY)} stays in ${kept}.`], why };
  const winners = groups(changed, ({ adopted }) => adopted!.name).map(
    ([name, own]) => `with ${quoteTariff(name)} in ${listSome(own.map(({ cluster }) => cluster))}`,
  );
  const isVoted = changed.every(({ adopted }) => adopted!.vote !== null);
  const subject = isVoted
    ? `The ${votersOf(changed)} replaced ${TODAY}`
    : `${capitalize(TODAY)} was replaced`;
  const what = [`${subject} ${winners.join('; ')}.`];
  const late = changed.filter(({ adopted }) => adopted!.month > (run.months.at(-1)?.month ?? 0));
  if (late.length > 0)
    what.push(`In ${listSome(late.map(({ cluster }) => cluster))}, it starts after the run.`);
  if (kept !== '') what.push(`${capitalize(TODAY)} stays in ${kept}.`);
  const cohorts = changed.flatMap((one) => findFeatured(one).cohorts);
  if (countMembers(cohorts) === 0) return { what, why };
  const under = winners.length > 1 ? 'the new tariffs' : 'the new tariff';
  return {
    what: [
      ...what,
      describePayers(cohorts, under, true),
      describeBasis(changed.map(findFeatured), run.currency),
      ...describeLowIncomes(changed.map(findFeatured)),
    ],
    why: [...why, ...describeBills(run, cohorts, under)],
  };
}

/** Returns null if no cluster had another tariff to choose. */
export function describeTariffDecision(run: AggregateResult): Decision | null {
  const { tariffChoices: choices = [] } = run;
  if (choices.length === 0) return null;
  const { what, why } =
    choices.length === 1 ? describeOneCluster(run, choices[0]) : describeSeveralClusters(run, choices);
  return { what: [...describeMisses(choices, run.currency), ...what], why };
}
