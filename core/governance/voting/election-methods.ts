import { mixInteger } from '../../kernel/rng.ts';
import { PLURALITY, Seats, TRANSFERABLE, type Candidate, type Election } from './seats.ts';
import { firstPreference, NOBODY, TransferCount, type Stage } from './transferable-vote.ts';
import type { WeightedBallot } from './delegation.ts';

export interface Result {
  /** Indices of the winners, in order of election. Seats stay vacant if too few candidates are eligible. */
  readonly elected: readonly number[];
  /** The stages of a transferable-vote count. */
  readonly stages: readonly Stage[];
}

/**
 * Fills the vacant seats. `lot` seeds tie-breaks and lotteries. For a later vacancy, the caller recounts the same
 * ballots with the former holder withdrawn and the other members marked as sitting.
 */
export function elect(
  election: Election,
  candidates: readonly Candidate[],
  weightedBallots: readonly WeightedBallot[],
  lot: number,
): Result {
  const seats = new Seats(election, candidates);
  const draws = candidates.map(({ rank }) => mixInteger(mixInteger(0, lot), rank));
  if (election.method === TRANSFERABLE) {
    const count = new TransferCount(seats, weightedBallots, draws);
    count.run();
    return { elected: seats.elected, stages: count.stages };
  }
  const votes = candidates.map(() => 0);
  if (election.method === PLURALITY) {
    for (const ballot of weightedBallots) {
      const first = firstPreference(ballot.choice, seats.contenders);
      if (first !== NOBODY) votes[first] += ballot.votes;
    }
  }
  const order = [...seats.contenders].sort(
    (one, other) => votes[other] - votes[one] || draws[one] - draws[other],
  );
  for (const place of order) if (seats.isOpenTo(place)) seats.elect(place);
  return { elected: seats.elected, stages: [] };
}
