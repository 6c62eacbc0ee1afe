/** Says which seats a tie decided. */
import type { RankedBallotRecord, VoteRecord } from '../../sim/aggregate/records.ts';
import { findSeatTie, type SeatCount } from '../../sim/record/seat-ties.ts';
import { listOf } from '../words/lists.ts';

/** Returns no sentences unless a tie decided a seat in the last count of `history`, which is in order and of one region. */
export function describeTie(history: readonly SeatCount[]): string[] {
  const tie = findSeatTie(history);
  if (tie === null) return [];
  const { winners, losers } = tie;
  return [
    `A tie decided the ${winners.length === 1 ? 'seat' : 'seats'} of ${listOf(winners)}; with another tie-break, ${losers.join(' or ')} could have won.`,
    history.at(-1)!.method === 'plurality'
      ? 'Ties are broken by lot.'
      : 'Ties are broken by the latest stage of the count at which the votes differed, and otherwise by lot.',
  ];
}

/** Like `describeTie`, for one of the votes of an aggregate run. */
export function describeAggregateTie(
  vote: VoteRecord,
  votes: readonly VoteRecord[],
  ballots: readonly RankedBallotRecord[] = [],
): string[] {
  if (vote.elected === undefined) return [];
  const history = votes
    .slice(0, votes.indexOf(vote) + 1)
    .filter(({ body, elected }) => body === vote.body && elected !== undefined)
    .map((one) => ({
      ...one,
      ballots: ballots.filter(({ body, proposal }) => body === one.body && proposal === one.proposal),
    }));
  return describeTie(history);
}
