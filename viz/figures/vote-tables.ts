/** The tables of an aggregate run's votes. Elections have their own, because they have neither yes nor no votes. */
import type { RankedBallotRecord, VoteRecord } from '../../sim/aggregate/records.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import { countFirstPreferences } from '../decisions/election-text.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

interface VoteTable {
  readonly title: string;
  readonly header: readonly string[];
  readonly rows: readonly string[][];
}

/** Leaves out empty tables. */
export function listVoteTables({ votes, ballots = [] }: AggregateResult): VoteTable[] {
  const elections = votes.filter(isElection);
  const others = votes.filter((vote) => !isElection(vote));
  return [
    {
      title: elections.length === 0 ? 'All proposals' : 'Proposals',
      header: ['Proposal', 'Month', 'Outcome', 'Yes', 'No', 'Turnout', 'Effect'],
      rows: others.map((vote) =>
        rowOf(vote, vote.wantedBy === null ? ['–', '–'] : [formatFigure(vote.yes), formatFigure(vote.no)]),
      ),
    },
    {
      title: 'Elections',
      header: ['Election', 'Month', 'Outcome', 'Turnout', 'Effect'],
      rows: elections.map((vote) => rowOf(vote, [])),
    },
    {
      title: 'First preferences',
      header: ['Candidate', 'Election', 'Votes', 'Result'],
      rows: elections.flatMap((vote) => listCandidates(vote, ballots)),
    },
  ].filter(({ rows }) => rows.length > 0);
}

/** Only an election has candidates, or is counted without a private majority. */
function isElection({ candidates, wantedBy, outcome }: VoteRecord): boolean {
  return candidates !== undefined || (wantedBy === null && outcome !== 'not counted');
}

function rowOf(vote: VoteRecord, tally: readonly string[]): string[] {
  const { body, proposal, month, outcome, turnout, electorate, note } = vote;
  const share = electorate === 0 ? '' : `${formatFigure((100 * turnout) / electorate)} %`;
  return [`${body}: ${proposal}`, String(month), outcome, ...tally, share, note];
}

function listCandidates(vote: VoteRecord, ballots: readonly RankedBallotRecord[]): string[][] {
  const { body, proposal, candidates = [], elected = [], method } = vote;
  const own = ballots.filter((one) => one.body === body && one.proposal === proposal);
  if (own.length === 0) return [];
  return countFirstPreferences(candidates, own).map(([candidate, count]) => [
    candidate,
    `${body}: ${proposal}`,
    formatFigure(count),
    elected.includes(candidate) ? `elected by ${method}` : 'not elected',
  ]);
}
