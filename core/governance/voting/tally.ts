import type { Peer } from '../../kernel/peers.ts';
import {
  EXTENDED,
  NO,
  NO_QUORUM,
  PASSED,
  REJECTED,
  YES,
  type Count,
  type Poll,
} from '../documents/documents.ts';
import type { Track } from '../documents/tracks.ts';
import {
  isSameChoice,
  weighBallots,
  type ListedBallot,
  type ListedDelegation,
  type WeightedBallot,
} from './delegation.ts';

/** Shares are compared as products of integers, which are exact for up to 90,000 voters. */
const MILLION = 1_000_000;

export interface CountedBallots {
  readonly ballots: readonly ListedBallot[];
  readonly delegations: readonly ListedDelegation[];
}

const NO_CONFLICTS: CountedBallots = { ballots: [], delegations: [] };

/**
 * Returns the ballots and delegations listed in more than a third of the operators' polls, or in any poll if there are
 * at most three operators (R8.2-5). `conflicting` adds conflicting documents; see evidence.ts.
 */
export function listedIn(
  polls: readonly Poll[],
  operators: readonly Peer[],
  conflicting = NO_CONFLICTS,
): CountedBallots {
  const known = new Set(operators);
  // Group polls by validator, so that each validator counts once per ballot.
  const sorted = polls
    .filter(({ operator }) => known.has(operator))
    .sort((left, right) => left.operator - right.operator);
  const least = operators.length <= 3 ? 1 : Math.floor(operators.length / 3) + 1;
  return {
    ballots: [...findListed(sorted, ({ ballots }) => ballots, isSameBallot, least), ...conflicting.ballots],
    delegations: [
      ...findListed(sorted, ({ delegations }) => delegations, isSameDelegation, least),
      ...conflicting.delegations,
    ],
  };
}

function findListed<T extends { readonly operator: Peer }>(
  polls: readonly Poll[],
  listOf: (poll: Poll) => readonly T[],
  isSame: (one: T, other: T) => boolean,
  least: number,
): T[] {
  const received: T[] = [];
  const reports = new Map<Peer, { what: T; lastValidator: Peer; validators: number }[]>();
  for (const poll of polls) {
    for (const what of listOf(poll)) {
      let ofOperator = reports.get(what.operator);
      if (ofOperator === undefined) reports.set(what.operator, (ofOperator = []));
      let count = ofOperator.find((one) => isSame(one.what, what));
      if (count?.lastValidator === poll.operator) continue;
      if (count === undefined)
        ofOperator.push((count = { what, lastValidator: poll.operator, validators: 0 }));
      count.lastValidator = poll.operator;
      if (++count.validators === least) received.push(what);
    }
  }
  return received;
}

function isSameBallot(one: ListedBallot, other: ListedBallot): boolean {
  return isSameChoice(one.choice, other.choice);
}

export function isSameDelegation(one: ListedDelegation, other: ListedDelegation): boolean {
  return one.to === other.to && one.version === other.version;
}

export function countBallots(
  track: Track,
  electorate: readonly Peer[],
  ballots: readonly ListedBallot[],
  delegations: readonly ListedDelegation[],
): Count {
  return countVotes(track, electorate.length, weighBallots(electorate, ballots, delegations));
}

/** Counts weighted ballots. `electorate` is the total weight of all eligible operators. */
export function countVotes(
  track: Track,
  electorate: number,
  weightedBallots: readonly WeightedBallot[],
): Count {
  let yes = 0;
  let no = 0;
  let abstained = 0;
  for (const { choice, votes } of weightedBallots) {
    if (choice.length === 1 && choice[0] === YES) yes += votes;
    else if (choice.length === 1 && choice[0] === NO) no += votes;
    else abstained += votes;
  }
  const count = { outcome: NO_QUORUM, yes, no, abstained, electorate };
  if (hasQuorum(track, yes + no + abstained, electorate)) {
    const isEnough = yes * MILLION >= track.yesPpm * electorate;
    count.outcome = isEnough && isCarried(track, count, count) ? PASSED : REJECTED;
  }
  return count;
}

export function hasQuorum({ quorumPpm }: Track, turnout: number, electorate: number): boolean {
  return turnout * MILLION >= quorumPpm * electorate;
}

/** Returns the turnout and the number of yes votes that this count needs to pass. */
export function findVotesNeeded(
  track: Track,
  { yes, no, abstained, electorate }: Count,
): [votes: number, yes: number] {
  const shares = sharesOf(track, yes + no + abstained, electorate);
  const ofVotes = Math.ceil(((yes + no) * shares) / (electorate * MILLION));
  const ofAll = Math.ceil((track.yesPpm * electorate) / MILLION);
  return [Math.ceil((track.quorumPpm * electorate) / MILLION), Math.max(1, ofVotes, ofAll)];
}

/** Returns true if the yes share meets the threshold for the turnout of `last`. At least one yes is required. */
function isCarried(track: Track, { yes, no }: Count, last: Count): boolean {
  const { electorate } = last;
  const shares = sharesOf(track, last.yes + last.no + last.abstained, electorate);
  return yes > 0 && yes * electorate * MILLION >= (yes + no) * shares;
}

/** Returns the required yes share, multiplied by the electorate to keep it an integer. */
function sharesOf({ passPpm, passUnheardPpm }: Track, turnout: number, electorate: number): number {
  return passPpm * turnout + passUnheardPpm * (electorate - turnout);
}

/** Computes an entry's count. If the lead changed since the early polls, the vote is extended once (R8.2-9). */
export function countPolls(
  track: Track,
  electorate: readonly Peer[],
  polls: readonly Poll[],
  wasExtended: boolean,
  /** The operators whose ballots count. */
  voters = electorate,
  conflicting = NO_CONFLICTS,
): Count {
  const countReceived = (some: readonly Poll[]): Count => {
    const { ballots, delegations } = listedIn(some, electorate, conflicting);
    return countBallots(track, voters, ballots, delegations);
  };
  const validators = new Set(polls.filter(({ isEarly }) => !isEarly).map(({ operator }) => operator));
  const own = polls.filter(({ operator }) => validators.has(operator));
  // Include early polls, because after a clock jump a validator's final poll may have the older date.
  const count = countReceived(own);
  if (wasExtended || track.swingUs === 0) return count;
  const before = countReceived(own.filter(({ isEarly }) => isEarly));
  const haveLeaders = count.yes + count.no > 0 && before.yes + before.no > 0;
  const isSwing = haveLeaders && isCarried(track, count, count) !== isCarried(track, before, count);
  return isSwing ? { ...count, outcome: EXTENDED } : count;
}

/** Returns true if a vote is certain to pass and may end early. Delegations are ignored, as delegators may still vote. */
export function isCertainToPass(
  track: Track,
  electorate: readonly Peer[],
  ballots: readonly ListedBallot[],
): boolean {
  if (!track.endsEarly) return false;
  const { yes } = countBallots(track, electorate, ballots, []);
  const share = Math.max(track.quorumPpm, track.yesPpm, track.passPpm, track.passUnheardPpm);
  return yes > 0 && yes * MILLION >= share * electorate.length;
}
