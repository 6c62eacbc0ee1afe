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
import type { Track } from '../rules/tracks.ts';
import { isSameChoice, weighBallots, type SaidBallot, type SaidDelegation } from './delegation.ts';

/** Shares are compared as products of integers, which are exact for up to 90,000 voters. */
const MILLION = 1_000_000;

/** What counts of what was said. */
export interface Heard {
  readonly ballots: readonly SaidBallot[];
  readonly delegations: readonly SaidDelegation[];
}

const NOTHING_CONTRARY: Heard = { ballots: [], delegations: [] };

/**
 * R8.2-5: what stands in the polls of more than a third of the operators counts; of up to three operators, what stands in any. `contrary` is
 * what some of these have signed besides, see `evidence.ts`.
 */
export function heardBy(
  polls: readonly Poll[],
  operators: readonly Peer[],
  contrary = NOTHING_CONTRARY,
): Heard {
  const known = new Set(operators);
  // Those of one teller stand together, so that it counts once for a ballot, however often it names it.
  const sorted = polls
    .filter(({ operator }) => known.has(operator))
    .sort((left, right) => left.operator - right.operator);
  const least = operators.length <= 3 ? 1 : Math.floor(operators.length / 3) + 1;
  return {
    ballots: [...findHeard(sorted, ({ ballots }) => ballots, isSameBallot, least), ...contrary.ballots],
    delegations: [
      ...findHeard(sorted, ({ delegations }) => delegations, isSameDelegation, least),
      ...contrary.delegations,
    ],
  };
}

function findHeard<T extends { readonly operator: Peer }>(
  polls: readonly Poll[],
  listOf: (poll: Poll) => readonly T[],
  isSame: (one: T, other: T) => boolean,
  least: number,
): T[] {
  const heard: T[] = [];
  const said = new Map<Peer, { what: T; lastTeller: Peer; tellers: number }[]>();
  for (const poll of polls) {
    for (const what of listOf(poll)) {
      let ofOperator = said.get(what.operator);
      if (ofOperator === undefined) said.set(what.operator, (ofOperator = []));
      let count = ofOperator.find((one) => isSame(one.what, what));
      if (count?.lastTeller === poll.operator) continue;
      if (count === undefined) ofOperator.push((count = { what, lastTeller: poll.operator, tellers: 0 }));
      count.lastTeller = poll.operator;
      if (++count.tellers === least) heard.push(what);
    }
  }
  return heard;
}

function isSameBallot(one: SaidBallot, other: SaidBallot): boolean {
  return isSameChoice(one.choice, other.choice);
}

export function isSameDelegation(one: SaidDelegation, other: SaidDelegation): boolean {
  return one.to === other.to && one.version === other.version;
}

/** The outcome of one question, by ballots and delegations that count. */
export function countBallots(
  track: Track,
  electorate: readonly Peer[],
  ballots: readonly SaidBallot[],
  delegations: readonly SaidDelegation[],
): Count {
  let yes = 0;
  let no = 0;
  let abstained = 0;
  for (const { choice, votes } of weighBallots(electorate, ballots, delegations)) {
    if (choice.length === 1 && choice[0] === YES) yes += votes;
    else if (choice.length === 1 && choice[0] === NO) no += votes;
    else abstained += votes;
  }
  const count = { outcome: NO_QUORUM, yes, no, abstained, electorate: electorate.length };
  if ((yes + no + abstained) * MILLION >= track.quorumPpm * electorate.length) {
    const isEnough = yes * MILLION >= track.yesPpm * electorate.length;
    count.outcome = isEnough && isCarried(track, count, count) ? PASSED : REJECTED;
  }
  return count;
}

/** How many must vote for the ballots of a count to pass, and how many of those who have must say yes. */
export function findNeeded(
  track: Track,
  { yes, no, abstained, electorate }: Count,
): [votes: number, yes: number] {
  const shares = sharesOf(track, yes + no + abstained, electorate);
  const ofVotes = Math.ceil(((yes + no) * shares) / (electorate * MILLION));
  const ofAll = Math.ceil((track.yesPpm * electorate) / MILLION);
  return [Math.ceil((track.quorumPpm * electorate) / MILLION), Math.max(1, ofVotes, ofAll)];
}

/** Whether the share of yes suffices at the turnout of `last`. It takes one at least, however small the share. */
function isCarried(track: Track, { yes, no }: Count, last: Count): boolean {
  const { electorate } = last;
  const shares = sharesOf(track, last.yes + last.no + last.abstained, electorate);
  return yes > 0 && yes * electorate * MILLION >= (yes + no) * shares;
}

/** The share of yes that passes, times the electorate: so it stays an integer. */
function sharesOf({ passPpm, passUnheardPpm }: Track, turnout: number, electorate: number): number {
  return passPpm * turnout + passUnheardPpm * (electorate - turnout);
}

/**
 * What an entry must say that holds these polls. R8.2-9: if others led in the early polls of the same tellers, the ballot is extended, unless
 * it has been before.
 */
export function countPolls(
  track: Track,
  electorate: readonly Peer[],
  polls: readonly Poll[],
  wasExtended: boolean,
  /** Whose ballots count, if not those of all. */
  voters = electorate,
  contrary = NOTHING_CONTRARY,
): Count {
  const countHeard = (some: readonly Poll[]): Count => {
    const { ballots, delegations } = heardBy(some, electorate, contrary);
    return countBallots(track, voters, ballots, delegations);
  };
  const tellers = new Set(polls.filter(({ isEarly }) => !isEarly).map(({ operator }) => operator));
  const own = polls.filter(({ operator }) => tellers.has(operator));
  // What a teller has heard early it has heard, also if its clock leapt and its last poll is the older one.
  const count = countHeard(own);
  if (wasExtended || track.swingUs === 0) return count;
  const before = countHeard(own.filter(({ isEarly }) => isEarly));
  const haveLeaders = count.yes + count.no > 0 && before.yes + before.no > 0;
  const isSwing = haveLeaders && isCarried(track, count, count) !== isCarried(track, before, count);
  return isSwing ? { ...count, outcome: EXTENDED } : count;
}

/**
 * Whether a ballot can end before its time: it passes whatever others still say. Delegations are left out, as whoever delegates may still
 * vote.
 */
export function isSettled(
  track: Track,
  electorate: readonly Peer[],
  ballots: readonly SaidBallot[],
): boolean {
  if (!track.endsEarly) return false;
  const { yes } = countBallots(track, electorate, ballots, []);
  const share = Math.max(track.quorumPpm, track.yesPpm, track.passPpm, track.passUnheardPpm);
  return yes > 0 && yes * MILLION >= share * electorate.length;
}
