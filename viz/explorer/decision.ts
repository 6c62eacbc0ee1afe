/** The decision with which the explorer opens, over all seeds of the chosen settings. */
import { greatest, groups, sum } from 'd3-array';
import type { VoteRecord } from '../../sim/aggregate/records.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import { listDecisions } from '../figures/aggregate-summary.ts';
import { describeMisses } from '../figures/bill-basis.ts';
import { findDecidingVote, findFeatured } from '../figures/bills.ts';
import { counted } from '../figures/chart.ts';
import { capitalize, listSome, quoteTariff, unnumbered } from '../figures/names.ts';
import { votersOf, type Decision } from '../figures/tariff-decision.ts';
import { isElection } from '../figures/vote-decision.ts';
import type { ExploredRun, PairedRuns } from './plan.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

const MAX_WINNERS = 6;

/** The runs that end with the same tariffs. */
export interface Winner {
  /** For example `“metered”`, `today's tariff` or `“raise” in island`. */
  readonly label: string;
  readonly isToday: boolean;
  readonly runs: readonly ExploredRun[];
}

function labelOfWinner({ tariffChoices = [], votes }: ExploredRun): string {
  const changed = tariffChoices.filter(({ adopted }) => adopted !== null);
  if (changed.length === 0) return quoteTariff(FIRST_TARIFF);
  const byName = groups(changed, ({ adopted }) => quoteTariff(unnumbered(adopted!.name, votes)));
  const places = (own: typeof changed): string => ` in ${listSome(own.map(({ cluster }) => cluster))}`;
  const isAlone = new Set(tariffChoices.map(({ cluster }) => cluster)).size === 1;
  return listSome(byName.map(([name, own]) => name + (isAlone ? '' : places(own))));
}

/** Returns the outcomes of the runs, with the most frequent first. */
export function listWinners(runs: readonly ExploredRun[]): Winner[] {
  return groups(runs, labelOfWinner)
    .map(([label, own]) => ({ label, isToday: label === quoteTariff(FIRST_TARIFF), runs: own }))
    .sort((a, b) => b.runs.length - a.runs.length);
}

export function hasTariffChoice({ baseline, chosen }: PairedRuns): boolean {
  return [...baseline, ...chosen].some(({ tariffChoices }) => tariffChoices !== undefined);
}

export function describeShare({ runs }: Winner, all: number): string {
  return `in ${runs.length} of ${counted(all, 'run')}`;
}

function describeWinner(winner: Winner, all: number): string {
  const choices = winner.runs.flatMap(({ tariffChoices = [] }) => tariffChoices);
  const share = describeShare(winner, all);
  if (winner.isToday) return `${capitalize(winner.label)} stays ${share}.`;
  const changed = choices.filter(({ adopted }) => adopted !== null);
  const [members, less, more] = (['members', 'payLessAtSameUse', 'payMoreAtSameUse'] as const).map((field) =>
    formatFigure(
      Math.round(
        sum(changed, (one) => sum(findFeatured(one).cohorts, (cohort) => cohort[field])) / winner.runs.length,
      ),
    ),
  );
  const today = quoteTariff(FIRST_TARIFF);
  const change = changed.every((one) => findDecidingVote(one) !== undefined)
    ? `${capitalize(share)}, the ${votersOf(changed)} replace ${today} with ${winner.label}.`
    : `${capitalize(share)}, ${winner.label} replaces ${today} without a vote.`;
  return `${change} At today's use, an average of ${less} of ${members} members then pay less than today, and ${more} pay more.`;
}

/** Describes the first run in which a tariff missed equal revenue. */
function describeMissedRuns(runs: readonly ExploredRun[]): string[] {
  const missed = runs
    .map(({ tariffChoices = [], currency }) => describeMisses(tariffChoices, currency))
    .filter((sentences) => sentences.length > 0);
  if (missed.length === 0) return [];
  return [...missed[0], `Equal revenue is missed in ${missed.length} of ${counted(runs.length, 'run')}.`];
}

/** Returns null if the runs decide nothing. "Why" describes the first run with the most frequent outcome. */
export function describeDecision(runs: PairedRuns): Decision | null {
  const { chosen } = runs;
  if (!hasTariffChoice(runs)) return describeVotes(runs);
  const [winner, ...others] = listWinners(chosen);
  const what = [...describeMissedRuns(chosen), describeWinner(winner, chosen.length)];
  if (others.length > 0)
    what.push(`Otherwise: ${listSome(others.map((one) => `${one.label} (${one.runs.length})`))}.`);
  what.push(...describeElections(runs));
  const example = winner.runs.find(({ tariffChoices }) => tariffChoices !== undefined);
  if (example === undefined) return { what, why: [] };
  const [{ decision }] = listDecisions(example);
  const choices = example.tariffChoices!;
  const outcome = decision.what[describeMisses(choices, example.currency).length];
  const reasons = winner.isToday ? [outcome, decision.why[0]] : decision.why.slice(0, 1);
  return { what, why: [`With seed ${example.seed}:`, ...reasons.filter((one) => one !== undefined)] };
}

/** Describes elections, and votes on other subjects than tariffs. */
function describeVotes(runs: PairedRuns): Decision | null {
  const example = runs.chosen.find((run) => listDecisions(run).length > 0);
  if (example === undefined) return null;
  const [{ decision }] = listDecisions(example);
  return {
    what: [...describeElections(runs), ...describeMotions(runs.chosen)],
    why: decision.why.length === 0 ? [] : [`With seed ${example.seed}:`, ...decision.why],
  };
}

/** Names the winners of seats, and those of the baseline if they differ. */
function describeElections({ baseline, chosen }: PairedRuns): string[] {
  const [usual, winners] = [baseline, chosen].map(listElected);
  if (usual === winners) return winners === '' ? [] : [`The operators elect ${winners}.`];
  return [`The operators elect ${winners || 'nobody'}.`, `In the baseline, they elect ${usual || 'nobody'}.`];
}

/** Lists everyone who wins a seat, by the number of runs in which they do. Empty if nobody does. */
function listElected(runs: readonly ExploredRun[]): string {
  const names = runs.flatMap(({ votes }) => [...new Set(votes.flatMap(({ elected = [] }) => elected))]);
  const wins = groups(names.sort(), (name) => name).map(([name, own]) => ({ name, count: own.length }));
  return groups(wins, ({ count }) => count)
    .sort(([a], [b]) => b - a)
    .map(([count, own]) => {
      const winners = listSome(
        own.map(({ name }) => name),
        MAX_WINNERS,
      );
      return `${winners} in ${count} of ${counted(runs.length, 'run')}`;
    })
    .join('; ');
}

function describeMotions(runs: readonly ExploredRun[]): string[] {
  const motionsOf = ({ votes }: ExploredRun): VoteRecord[] =>
    votes.filter((vote) => vote.outcome !== 'not counted' && !isElection(vote));
  const total = sum(runs, (run) => motionsOf(run).length);
  if (total === 0) return [];
  const passed = runs.flatMap((run) =>
    motionsOf(run)
      .filter(({ outcome }) => outcome === 'passed')
      .map(({ proposal }) => unnumbered(proposal, run.votes)),
  );
  const counts = groups(passed, (name) => name);
  const most = greatest(counts, ([, own]) => own.length)?.[1].length;
  const names = counts.filter(([, own]) => own.length === most).map(([name]) => `“${name}”`);
  const often = names.length === 0 ? '' : `, most often ${listSome(names)}`;
  const [adopted, proposed] = [passed.length, total].map((count) => formatFigure(count / runs.length));
  return [`On average, the operators adopt ${adopted} of ${proposed} proposals in a run${often}.`];
}
