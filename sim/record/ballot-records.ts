/** Converts ballots and counts to their records. An election's ballots are rankings, which have no yes or no. */
import { countElection, isElection } from '../../core/governance/councils/elections.ts';
import {
  NO,
  YES,
  type Ballot,
  type Count,
  type Delegation,
  type Proposal,
} from '../../core/governance/documents/documents.ts';
import type { Track } from '../../core/governance/documents/tracks.ts';
import { weighBallots } from '../../core/governance/voting/delegation.ts';
import { countBallots, findVotesNeeded } from '../../core/governance/voting/tally.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { BallotRecord, TallyRecord } from './decisions.ts';

/** `candidates` is undefined for a yes/no proposal. */
export function describeChoice(
  { choice }: Ballot,
  candidates: readonly string[] | undefined,
): Pick<BallotRecord, 'choice' | 'ranking'> {
  if (candidates === undefined)
    return { choice: choice[0] === YES ? 'yes' : choice[0] === NO ? 'no' : 'abstains' };
  const ranking = choice.flatMap((place) => candidates[place] ?? []);
  return ranking.length === 0 ? { choice: 'abstains' } : { choice: 'ranks', ranking };
}

/** Counts the ballots of an open proposal. Only the numbers of votes are meaningful, not the outcome. */
export function countSoFar(
  proposal: Proposal,
  track: Track,
  electorate: readonly Peer[],
  ballots: readonly Ballot[],
  delegations: readonly Delegation[],
): Count {
  if (!isElection(proposal)) return countBallots(track, electorate, ballots, delegations);
  const weightedBallots = weighBallots(electorate, ballots, delegations);
  return countElection(electorate.length, track, { weightedBallots, stands: [] });
}

export function describeCount(atUs: number, proposal: Proposal, track: Track, count: Count): TallyRecord {
  const { yes, no, abstained, electorate } = count;
  const [votesNeeded, yesNeeded] = findVotesNeeded(track, count);
  return {
    atUs,
    yes,
    no,
    abstained,
    electorate,
    votesNeeded,
    yesNeeded: isElection(proposal) ? 1 : yesNeeded,
  };
}
