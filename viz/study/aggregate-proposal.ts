/** Explains a proposal of an aggregate run, from votes.csv and ballots.csv. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { RankedBallotRecord, VoteRecord } from '../../sim/aggregate/records.ts';
import { countFirstPreferences, describeMethod, describeSeats } from '../decisions/election-text.ts';
import { describeAggregateTie } from '../decisions/election-ties.ts';
import { formatNumber } from '../figures/chart.ts';
import { readRows, recordOf } from './csv-rows.ts';
import type { Reasons } from '../why/explain.ts';
import { listOf } from '../words/lists.ts';

/** @throws ViewError if a table is unreadable */
export async function explainAggregateProposal(folder: string, name: string): Promise<Reasons> {
  const votes: VoteRecord[] = [];
  await readRows(join(folder, 'votes.csv'), (row) => votes.push(recordOf(row) as VoteRecord) > 0);
  const own = votes.filter(({ proposal }) => proposal === name);
  if (own.length === 0) return { names: [...new Set(votes.map(({ proposal }) => proposal))] };
  const ballots: RankedBallotRecord[] = [];
  const path = join(folder, 'ballots.csv');
  if (existsSync(path)) await readRows(path, (row) => ballots.push(recordOf(row) as RankedBallotRecord) > 0);
  const lines = own.flatMap((vote) =>
    explainVote(
      vote,
      ballots.filter(({ body, proposal }) => body === vote.body && proposal === name),
      describeAggregateTie(vote, votes, ballots),
    ),
  );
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
  const cast = `The turnout was ${formatNumber(turnout)} of ${formatNumber(electorate)} votes.`;
  const seats = vote.elected === undefined ? [] : [...describeMethod(vote), ...tie];
  const effect = note === '' ? [] : [`Effect: ${note}.`];
  // Only an election has no private majority. Runs up to release 0.5.0 name its winners only in the note.
  if (wantedBy !== null)
    return [
      `${place}, ${result}, with ${formatNumber(yes)} yes and ${formatNumber(no)} no.`,
      cast,
      `${formatNumber(wantedBy)} of the ${formatNumber(operators)} people concerned privately favoured it.`,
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
    ...totals.map(([candidate, votes]) => `  ${candidate}: ${formatNumber(votes)}`),
  ];
}
