import type { Peer, Pure } from '../../kernel/peers.ts';
import { findChangeError } from './change-validation.ts';
import { isCounted, quorumOfChain, seatOf, scheduleOf, trackOf, rosterOf, type Chain } from './chain.ts';
import {
  PASSED,
  REJECTED,
  type Appointment,
  type Ballot,
  type Decision,
  type Delegation,
  type Entry,
  type GovernanceDocument,
  type Poll,
  type Proposal,
} from '../documents/documents.ts';
import { countElection, isElection, readElection } from '../councils/elections.ts';
import { findConflicting, findEvidence } from './evidence.ts';
import { nameOf } from '../documents/hashes.ts';
import { votersOn } from '../councils/model-reviews.ts';
import { clusterOf, countDeclaration, findRfcError, isDeclaration } from '../councils/rfcs.ts';
import { findSeatsError, isSeating, makeSeating } from '../councils/seating.ts';
import { countPolls, listedIn, isCertainToPass } from '../voting/tally.ts';
import { isVetoed } from '../councils/veto.ts';
import { quantile } from '../../kernel/quantile.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { isSeatReport } from '../rules/appointed-council.ts';
import { isContinuation, isValidContinuation } from './continuation.ts';

/** The verified documents available for an entry. They may include ballots and delegations that do not count. */
export interface EntryEvidence {
  readonly polls: readonly Poll[];
  readonly ballots: readonly Ballot[];
  readonly delegations: readonly Delegation[];
}

/** Validates a proposal against the current rules. Returns the error, or null. */
export function findProposalError(pure: Pure, chain: Chain, proposal: Proposal): Reason | null {
  const track = trackOf(chain, proposal);
  if (proposal.chain !== chain.id) return because('other-log');
  if (track === undefined) return because('unknown-track', proposal.track);
  if (!isGenuine(pure, chain, proposal)) return because('proposal-unsigned');
  if (proposal.changes.length === 0) return because('no-change');
  const ownError = findSeatsError(chain, proposal) ?? findRfcError(pure, chain, proposal);
  if (ownError !== null) return ownError;
  for (const change of proposal.changes) {
    const error = findChangeError(change, track, chain.rules);
    if (error !== null) return error;
  }
  return null;
}

/** Returns true if an entitled author signed the proposal. */
function isGenuine(pure: Pure, chain: Chain, proposal: Proposal): boolean {
  const { author, signature } = proposal;
  return mayPropose(chain, proposal) && pure.verify(author, nameOf(pure, 'proposal', proposal), signature);
}

/** Returns true if the author is an operator, a newly elected member, or a cluster's node making a declaration. */
function mayPropose(chain: Chain, proposal: Proposal): boolean {
  const { author, changes } = proposal;
  if (chain.rules.council !== null && isSeating(chain, proposal)) return isSeatReport(chain.rules, proposal);
  if (chain.rules.seats.some(({ operator }) => operator === author)) return true;
  if (isDeclaration(chain, proposal)) return clusterOf(chain.rules, author) !== undefined;
  return isSeating(chain, proposal) && changes.some(({ subject }) => subject === author);
}

/** Builds the entry that counts a proposal. Returns null until a quorum's final polls and their ballots have arrived. */
export function makeEntry(
  pure: Pure,
  chain: Chain,
  proposal: Proposal,
  received: EntryEvidence,
): Entry | null {
  const id = nameOf(pure, 'proposal', proposal);
  const track = trackOf(chain, proposal);
  if (track === undefined || isCounted(chain, id) || !mayPropose(chain, proposal)) return null;
  if (isSeating(chain, proposal))
    return findProposalError(pure, chain, proposal) === null ? makeSeating(chain, proposal) : null;

  const operators = chain.electorate.map(({ operator }) => operator);
  const { closesWallUs, earlyWallUs } = scheduleOf(chain, id, proposal, track);
  const known = {
    ballots: received.ballots.filter((one) => one.proposal === id),
    delegations: received.delegations,
  };
  const voters = votersOn(pure, chain, proposal);

  const all = pollsOf(operators, id, received.polls, false);
  const named = track.endsEarly ? findEvidence(all, operators, known) : null;
  // The other seats must not end a review before its reviewers have voted.
  const isDone =
    named !== null &&
    (chain.rules.council === null || isCertainToPass(track, voters, named.ballots)) &&
    isCertainToPass(track, operators, [...listedIn(all, operators).ballots, ...named.ballots]);
  const last = isDone ? all : all.filter(({ wallUs }) => wallUs >= closesWallUs);
  const validators = last.map(({ operator }) => operator);
  if (last.length < quorumOfChain(chain)) return null;

  const early = earlyWallUs === null ? [] : pollsOf(validators, id, received.polls, true);
  const polls = [...early, ...last];
  const found = findEvidence(polls, operators, known);
  if (found === null) return null;

  const conflicting = findConflicting({ polls, ...found }, operators);
  const dates = last.map((poll) => poll.wallUs);
  const wallUs = Math.max(chain.wallUs, quantile(dates, 0.5));
  const count = isDeclaration(chain, proposal)
    ? countDeclaration(pure, chain, proposal, wallUs)
    : isElection(proposal)
      ? countElection(operators.length, track, readElection(chain, proposal, polls, conflicting))
      : countPolls(track, operators, polls, earlyWallUs === null, voters, conflicting);
  return {
    chain: chain.id,
    height: chain.height + 1,
    before: chain.head,
    proposal,
    polls,
    ballots: sortCanonically(operators, found.ballots, ({ choice }) => choice.join()),
    delegations: sortCanonically(
      operators,
      found.delegations,
      ({ version, to }) => `${version} ${to === null ? '' : pure.idOf(to)}`,
    ),
    appointments: [],
    count:
      count.outcome === PASSED && isVetoed(chain, proposal, track, polls, conflicting)
        ? { ...count, outcome: REJECTED }
        : count,
    wallUs,
    continuedWallUs: null,
  };
}

/** Returns each validator's latest poll, in operator order. */
function pollsOf(operators: readonly Peer[], id: string, polls: readonly Poll[], isEarly: boolean): Poll[] {
  const all = polls.filter((one) => one.proposal === id && one.isEarly === isEarly);
  return (all.length === 0 ? [] : operators).flatMap((operator) => {
    const own = all.filter((one) => one.operator === operator);
    return own.sort((left, right) => right.wallUs - left.wallUs).slice(0, 1);
  });
}

/** Sorts canonically. Peer numbers differ between nodes, so they cannot be used. */
function sortCanonically<T extends { readonly operator: Peer }>(
  operators: readonly Peer[],
  items: readonly T[],
  textOf: (item: T) => string,
): T[] {
  const placeOf = ({ operator }: T): number => operators.indexOf(operator);
  return [...items].sort(
    (left, right) => placeOf(left) - placeOf(right) || (textOf(left) < textOf(right) ? -1 : 1),
  );
}

/** Builds the entry that records new validator appointments, or returns null if there are none. */
export function makeRoster(chain: Chain, received: readonly Appointment[]): Entry | null {
  const appointments = chain.rules.seats.flatMap(({ operator }) => {
    const known = chain.appointed.get(operator)?.version ?? 0;
    const isTaken = ({ validator }: Appointment): boolean =>
      chain.rules.seats.some((seat) => seat.validator === validator && seat.operator !== operator);
    const newer = received.filter((one) => one.operator === operator && one.version > known && !isTaken(one));
    return newer.sort((left, right) => right.version - left.version).slice(0, 1);
  });
  return appointments.length === 0 ? null : rosterOf(chain, appointments);
}

/** Verifies a candidate next entry by rebuilding it from its own evidence and checking every signature. */
export function isValidEntry(pure: Pure, chain: Chain, entry: Entry): boolean {
  const { proposal, polls, ballots, delegations, appointments } = entry;
  const made = proposal === null ? makeRoster(chain, appointments) : makeEntry(pure, chain, proposal, entry);
  if (made === null || nameOf(pure, 'entry', made) !== nameOf(pure, 'entry', entry)) return false;
  return (
    (proposal === null || isGenuine(pure, chain, proposal)) &&
    polls.every((poll) => isSignedByValidator(pure, chain, 'poll', poll)) &&
    ballots.every((ballot) => isSignedByOperator(pure, 'ballot', ballot)) &&
    delegations.every((one) => one.chain === chain.id && isSignedByOperator(pure, 'delegation', one)) &&
    appointments.every((one) => one.chain === chain.id && isSignedByOperator(pure, 'appointment', one))
  );
}

export function isSignedByOperator<
  S extends 'ballot' | 'delegation' | 'appointment' | 'resolution' | 'comment',
>(pure: Pure, sort: S, document: NonNullable<GovernanceDocument[S]>): boolean {
  return pure.verify(document.operator, nameOf(pure, sort, document as never), document.signature);
}

export function isSignedByValidator<S extends 'poll' | 'offer' | 'vote' | 'position'>(
  pure: Pure,
  chain: Chain,
  sort: S,
  document: NonNullable<GovernanceDocument[S]>,
): boolean {
  const seat = seatOf(chain, document.operator);
  return (
    seat !== undefined &&
    pure.verify(seat.validator, nameOf(pure, sort, document as never), document.signature)
  );
}

/** Returns true if a decision has a valid next entry and a quorum of precommits from one round. */
export function isValidDecision(pure: Pure, chain: Chain, { entry, votes }: Decision): boolean {
  if (isContinuation(entry)) return isValidContinuation(pure, chain, { entry, votes });
  const id = nameOf(pure, 'entry', entry);
  const operators = new Set(votes.map(({ operator }) => operator));
  const isForIt = votes.every(
    (vote) =>
      vote.isPrecommit &&
      vote.entry === id &&
      vote.chain === chain.id &&
      vote.height === chain.height + 1 &&
      vote.round === votes[0].round &&
      isSignedByValidator(pure, chain, 'vote', vote),
  );
  return isForIt && operators.size >= quorumOfChain(chain) && isValidEntry(pure, chain, entry);
}
