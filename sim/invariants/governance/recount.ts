import type { Ballot, Count, Entry, Poll } from '../../../core/governance/documents/documents.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { EXTENDED, NO, NO_QUORUM, PASSED, REJECTED, YES } from './decision-logs.ts';
import { MILLION } from '../support/constants.ts';
import type { Contest } from './election-model.ts';

/** The electorate and rules for one entry. */
export interface Question {
  readonly voters: readonly Peer[];
  readonly track: Track;
  /** True if the voting period was already extended, so a late change in the result cannot extend it again. */
  readonly wasExtended: boolean;
  /** The seats of each region that has a veto. */
  readonly vetoing: readonly (readonly Peer[])[];
}

/** A quorum is a majority of up to three validators, or more than two thirds of a larger set. */
export function isQuorum(some: number, of: number): boolean {
  return of <= 3 ? 2 * some > of : 3 * some > 2 * of;
}

/** Ballots and delegations, encoded as strings by `ballotKeyOf` and `delegationKeyOf`. */
interface Received {
  readonly ballots: ReadonlySet<string>;
  readonly delegations: ReadonlySet<string>;
}

export const ballotKeyOf = ({ operator, choice }: Pick<Ballot, 'operator' | 'choice'>): string =>
  `${operator} ${choice.join()}`;
export const delegationKeyOf = (one: {
  readonly operator: Peer;
  readonly to: Peer | null;
  readonly version: number;
}): string => `${one.operator} ${one.version} ${one.to}`;

/** Returns the ballots and delegations that over a third of the validators list. With up to three validators, one is enough. */
function receivedIn(polls: readonly Poll[], voters: readonly Peer[]): Received {
  const find = (listOf: (poll: Poll) => readonly string[]): Set<string> => {
    const validators = new Map<string, Set<Peer>>();
    for (const poll of polls)
      for (const item of listOf(poll)) {
        const own = validators.get(item) ?? new Set();
        validators.set(item, own.add(poll.operator));
      }
    const isEnough = ({ size }: Set<Peer>): boolean => voters.length <= 3 || 3 * size > voters.length;
    return new Set([...validators].flatMap(([item, by]) => (isEnough(by) ? [item] : [])));
  };
  return {
    ballots: find(({ ballots }) => ballots.map(ballotKeyOf)),
    delegations: find(({ delegations }) => delegations.map(delegationKeyOf)),
  };
}

/** Returns the operators whose ballots are listed by enough validators but have no signed copy in the entry. */
export function findUnsigned({ polls, ballots }: Entry, voters: readonly Peer[]): Peer[] {
  const signed = new Set(ballots.map(ballotKeyOf));
  const named = [...receivedIn(polls, voters).ballots].filter((item) => !signed.has(item));
  const operators = named.map((item) => Number(item.split(' ')[0])).filter((one) => voters.includes(one));
  // Two conflicting signed ballots already prove that an operator equivocated.
  return operators.filter((one) => ballots.filter(({ operator }) => operator === one).length < 2);
}

/** Returns the votes for each choice, including delegated votes. */
function weigh(voters: readonly Peer[], { ballots, delegations }: Received): Map<string, number> {
  const choices = new Map<Peer, string[]>(voters.map((voter) => [voter, []]));
  for (const item of ballots) {
    const [operator, choice] = item.split(' ');
    choices.get(Number(operator))?.push(choice);
  }
  const turns = [...delegations].map((one) => one.split(' '));
  const delegateOf = (operator: Peer): Peer | null => {
    const own = turns.filter(([by]) => Number(by) === operator);
    const latest = Math.max(...own.map(([, version]) => Number(version)));
    const last = own.filter(([, version]) => Number(version) === latest);
    const [[, , to] = []] = last;
    return last.length === 1 && to !== 'null' && choices.has(Number(to)) ? Number(to) : null;
  };
  const followers = new Map<Peer, number>();
  for (const voter of voters) {
    const passed = new Set<Peer>();
    let at: Peer | null = voter;
    while (at !== null && choices.get(at)!.length === 0 && !passed.has(at)) {
      passed.add(at);
      at = delegateOf(at);
    }
    if (at !== null && at !== voter) followers.set(at, (followers.get(at) ?? 0) + 1);
  }
  const most = Math.max(1, Math.floor(voters.length / 10));
  const votes = new Map<string, number>();
  for (const [voter, [choice, ...others]] of choices)
    if (choice !== undefined && others.length === 0)
      votes.set(choice, (votes.get(choice) ?? 0) + 1 + Math.min(most, followers.get(voter) ?? 0));
  return votes;
}

function count(voters: readonly Peer[], received: Received, isElection: boolean): Omit<Count, 'outcome'> {
  const votes = weigh(voters, received);
  const all = [...votes.values()].reduce((sum, one) => sum + one, 0);
  const [yes, no] = isElection
    ? [all - (votes.get('') ?? 0), 0]
    : [votes.get(String(YES)) ?? 0, votes.get(String(NO)) ?? 0];
  return { yes, no, abstained: all - yes - no, electorate: voters.length };
}

/** Returns true if the share of yes votes meets the track's threshold. The turnout in the count `at` sets that threshold. */
function isCarried(track: Track, { yes, no }: Omit<Count, 'outcome'>, at: Omit<Count, 'outcome'>): boolean {
  const turnout = at.yes + at.no + at.abstained;
  const needed = track.passPpm * turnout + track.passUnheardPpm * (at.electorate - turnout);
  return yes > 0 && yes * at.electorate * MILLION >= (yes + no) * needed;
}

export function outcomeOf(track: Track, of: Omit<Count, 'outcome'>): number {
  const { yes, no, abstained, electorate } = of;
  if ((yes + no + abstained) * MILLION < track.quorumPpm * electorate) return NO_QUORUM;
  return yes * MILLION >= track.yesPpm * electorate && isCarried(track, of, of) ? PASSED : REJECTED;
}

/** An election passes only if it elects someone. Candidates are eligible only if they name themselves on their ballot. */
function outcomeOfElection(
  { proposal }: Entry,
  { quorumPpm }: Track,
  { yes, abstained, electorate }: Omit<Count, 'outcome'>,
  { ballots }: Received,
): number {
  if ((yes + abstained) * MILLION < quorumPpm * electorate) return NO_QUORUM;
  const item = [...ballots].map((one) => one.split(' '));
  const stands = proposal!.changes.some(({ subject }, place) =>
    item.some(([by, choice]) => Number(by) === subject && choice.split(',').includes(String(place))),
  );
  return yes > 0 && stands ? PASSED : REJECTED;
}

export function recount(entry: Entry, question: Question, isElection: boolean): Count {
  const { voters, track, wasExtended, vetoing } = question;
  const receivedBy = (polls: readonly Poll[]): Received => countedIn(entry, polls, voters);
  const all = receivedBy(entry.polls);
  const now = count(voters, all, isElection);
  const outcome = isElection ? outcomeOfElection(entry, track, now, all) : outcomeOf(track, now);
  const isStopped = vetoing.some((seats) => 2 * count(seats, all, false).no > seats.length);
  const isWatched = track.swingUs > 0 && !wasExtended && !isElection;
  const before = isWatched
    ? count(voters, receivedBy(entry.polls.filter(({ isEarly }) => isEarly)), false)
    : now;
  const haveLeaders = now.yes + now.no > 0 && before.yes + before.no > 0;
  if (haveLeaders && isCarried(track, now, now) !== isCarried(track, before, now))
    return { ...now, outcome: EXTENDED };
  return { ...now, outcome: outcome === PASSED && isStopped ? REJECTED : outcome };
}

/**
 * Returns true if an entry's ballots would pass a confirmation among the remaining voters (R8.2-13). If the entry's own
 * vote could end early, it must pass however the others would have voted.
 */
export function wouldConfirm(
  entry: Entry,
  { voters, track }: Pick<Question, 'voters' | 'track'>,
  confirmation: Pick<Question, 'voters' | 'track'>,
): boolean {
  const received = countedIn(entry, entry.polls, voters);
  const isSafeAmong = (among: readonly Peer[], rules: Track): boolean => {
    const { yes } = count(among, { ...received, delegations: new Set() }, false);
    const shares = [rules.quorumPpm, rules.yesPpm, rules.passPpm, rules.passUnheardPpm];
    return yes > 0 && shares.every((ppm) => yes * MILLION >= ppm * among.length);
  };
  if (track.endsEarly && isSafeAmong(voters, track))
    return isSafeAmong(confirmation.voters, confirmation.track);
  return outcomeOf(confirmation.track, count(confirmation.voters, received, false)) === PASSED;
}

/** Returns an election's rankings with their numbers of votes. */
export function papersOf(entry: Entry, voters: readonly Peer[]): Contest['papers'] {
  return [...weigh(voters, countedIn(entry, entry.polls, voters))].map(([choice, votes]) => ({
    choice: choice === '' ? [] : choice.split(',').map(Number),
    votes,
  }));
}

/** Adds the entry's conflicting documents to those in the polls. An operator who signed one loses the vote. */
function countedIn(entry: Entry, polls: readonly Poll[], voters: readonly Peer[]): Received {
  const named = receivedIn(entry.polls, voters);
  const { ballots, delegations } = receivedIn(polls, voters);
  const unlisted = entry.delegations.filter((one) => !named.delegations.has(delegationKeyOf(one)));
  return {
    ballots: new Set([
      ...ballots,
      ...entry.ballots.map(ballotKeyOf).filter((one) => !named.ballots.has(one)),
    ]),
    delegations: new Set([...delegations, ...unlisted.map((one) => delegationKeyOf({ ...one, to: null }))]),
  };
}
