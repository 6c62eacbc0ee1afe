import { mixInteger } from '../../kernel/rng.ts';
import { PLURALITY, Seats, TRANSFERABLE, type Candidate, type Election } from '../councils/seats.ts';
import { firstOf, NOBODY, TransferCount, type Stage } from './transferable-vote.ts';
import type { Paper } from './delegation.ts';

export interface Result {
  /** Places of candidates on the ballot, in the order in which they were elected. Fewer than the vacant seats, if nobody else can have one. */
  readonly elected: readonly number[];
  /** Of votes that were transferred. */
  readonly stages: readonly Stage[];
}

/**
 * Fills the vacant seats. `lot` is a number that nobody could choose: it settles ties, and who is drawn. For a seat that falls vacant later
 * the same papers are counted again, with whoever had it withdrawn and the others sitting; or it is drawn.
 */
export function elect(
  election: Election,
  candidates: readonly Candidate[],
  papers: readonly Paper[],
  lot: number,
): Result {
  const seats = new Seats(election, candidates);
  const draws = candidates.map(({ rank }) => mixInteger(mixInteger(0, lot), rank));
  if (election.method === TRANSFERABLE) {
    const count = new TransferCount(seats, papers, draws);
    count.run();
    return { elected: seats.elected, stages: count.stages };
  }
  const votes = candidates.map(() => 0);
  if (election.method === PLURALITY) {
    for (const paper of papers) {
      const first = firstOf(paper.choice, seats.contenders);
      if (first !== NOBODY) votes[first] += paper.votes;
    }
  }
  const order = [...seats.contenders].sort(
    (one, other) => votes[other] - votes[one] || draws[one] - draws[other],
  );
  for (const place of order) if (seats.isOpenTo(place)) seats.elect(place);
  return { elected: seats.elected, stages: [] };
}
