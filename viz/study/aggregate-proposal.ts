/** Explains a proposal of an aggregate run, from its vote, its ballots and the bills under its tariff. */
import type { RankedBallotRecord, VoteRecord } from '../../sim/aggregate/records.ts';
import { countFirstPreferences, describeMethod, describeSeats } from '../decisions/election-text.ts';
import { describeAggregateTie } from '../decisions/election-ties.ts';
import { explainTariffVote } from '../figures/tariff-decision.ts';
import { readAggregateRun } from './aggregate-reader.ts';
import type { Reasons } from '../why/explain.ts';
import { listOf } from '../words/lists.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** @throws ViewError if a table is unreadable */
export async function explainAggregateProposal(folder: string, name: string): Promise<Reasons> {
  const run = await readAggregateRun(folder);
  const { votes, ballots = [], tariffChoices = [] } = run;
  const own = votes.filter(({ proposal }) => proposal === name);
  if (own.length === 0) return { names: [...new Set(votes.map(({ proposal }) => proposal))] };
  const explainTariff = ({ body }: VoteRecord): string[] => {
    const choice = tariffChoices.find(({ cluster }) => cluster === body);
    const vote = choice?.votes.find(({ proposal }) => proposal === name);
    return vote === undefined ? [] : ['', ...explainTariffVote(run, choice!, vote)];
  };
  const lines = own.flatMap((vote) => [
    ...explainVote(
      vote,
      ballots.filter(({ body, proposal }) => body === vote.body && proposal === name),
      describeAggregateTie(vote, votes, ballots),
    ),
    ...explainTariff(vote),
  ]);
  return { lines: [`proposal ${name} in ${folder}`, ...lines] };
}

function explainVote(
  vote: VoteRecord,
  ballots: readonly RankedBallotRecord[],
  tie: readonly string[],
): string[] {
  const { body, month, outcome, yes, no, turnout, electorate, operators, wantedBy, note } = vote;
  const place = `In ${body}, month ${month}`;
  if (outcome === 'not counted') return [`${place}, it was not counted: ${note}.`];
  const result = { passed: 'it passed', rejected: 'it was rejected', 'no quorum': 'it missed its quorum' }[
    outcome
  ];
  const cast = `The turnout was ${formatFigure(turnout)} of ${formatFigure(electorate)} votes.`;
  const seats = vote.elected === undefined ? [] : [...describeMethod(vote), ...tie];
  const effect = note === '' ? [] : [`Effect: ${note}.`];
  // Only an election has no private majority.
  if (wantedBy !== null)
    return [
      `${place}, ${result}, with ${formatFigure(yes)} yes and ${formatFigure(no)} no.`,
      cast,
      `${formatFigure(wantedBy)} of the ${formatFigure(operators)} people concerned privately favoured it.`,
      ...(vote.recalled === undefined ? effect : [`The region ${describeSeats(vote)}.`, ...seats]),
    ];
  const { candidates = [], elected = [] } = vote;
  const losers = candidates.filter((one) => !elected.includes(one));
  const totals = ballots.length === 0 ? [] : countFirstPreferences(candidates, ballots);
  return [
    elected.length > 0
      ? `${place}, the operators ${describeSeats(vote)}${losers.length === 0 ? '' : `, but not ${listOf(losers)}`}.`
      : `${place}, the election ${outcome === 'passed' ? `was counted: ${note}` : outcome === 'rejected' ? 'had no candidate who voted' : 'missed its quorum'}.`,
    cast,
    ...seats,
    ...(totals.length === 0 ? [] : ['First preferences (ballots.csv has each ranking):']),
    ...totals.map(([candidate, votes]) => `  ${candidate}: ${formatFigure(votes)}`),
  ];
}
