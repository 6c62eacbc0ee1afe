/**
 * Continuing a cluster's log after its validators have lost their quorum (R8.2-12). A continuation is an entry of
 * appointments that the operators precommit with their own keys. Each signature travels as an endorsement, and a node
 * that has all of them appends the entry.
 *
 * Safety:
 *
 * 1. The signers gain no power. They are a quorum, so their validators could have recorded the same appointments. The
 *    entry holds no proposal, moves only the signers' seats, and keeps the log's date, so no probation or timelock ends.
 * 2. A signature has one use. It covers the previous entry's hash and all appointments, and every operator in the entry
 *    must sign. Nobody can replay it elsewhere in the log, or assemble a second entry from some of the signatures.
 * 3. A second history cannot be prevented, because the operators do not know their lost validators' locks. It begins with
 *    another entry after the same parent, so nodes that meet treat it as a fork (decisions.ts). Where a node keeps its
 *    entry instead, both sides report a conflict (../log-health.ts).
 * 4. Former operators cannot rewrite the log. Their keys remain a quorum for old entries, so a continuation contests
 *    later entries only if its signers are also a quorum of the operators that those entries have put in office.
 * 5. The new validators skip consensus recovery, which would wait for the lost ones. An appointment names the node's
 *    boot, so during that boot the node remembers every vote that it has cast after the continuation.
 */
import type { Peer, Pure } from '../../kernel/peers.ts';
import { MS_US } from '../../kernel/time.ts';
import { quorumOf } from '../consensus/quorum.ts';
import type { Appointment, Decision, Endorsement, Entry, Vote } from '../documents/documents.ts';
import { nameOf } from '../documents/hashes.ts';
import { electorateOf, rulesAt } from '../rules/rules.ts';
import { isOfCluster } from '../rules/scopes.ts';
import { findOtherSeat } from './appointments.ts';
import { openDocumentsOf, type Archive } from './archive.ts';
import { quorumOfChain, rosterOf, type Chain } from './chain.ts';

export type NewSeat = Pick<Appointment, 'operator' | 'validator' | 'boot'>;

export function isContinuation({ continuedWallUs }: Entry): boolean {
  return continuedWallUs !== null;
}

/** Builds the continuation of a cluster's log. Returns null unless a quorum of its voters each name a separate, free node. */
export function makeContinuation(chain: Chain, seats: readonly NewSeat[], wallUs: number): Entry | null {
  const appointments = chain.electorate.flatMap(({ operator }): Appointment[] => {
    const seat = seats.find((one) => one.operator === operator);
    if (seat === undefined || findOtherSeat(chain, operator, seat.validator) !== undefined) return [];
    // Clients use the time as the version, so this supersedes appointments that the lost validators left unrecorded.
    const version = Math.max(Math.floor(wallUs / MS_US), (chain.appointed.get(operator)?.version ?? 0) + 1);
    return [
      { chain: chain.id, operator, validator: seat.validator, boot: seat.boot, version, signature: '' },
    ];
  });
  const nodes = new Set(appointments.map(({ validator }) => validator));
  if (!isOfCluster(chain.charter) || nodes.size < seats.length || nodes.size < quorumOfChain(chain))
    return null;
  return { ...rosterOf(chain, appointments), continuedWallUs: wallUs };
}

function precommitOf(pure: Pure, entry: Entry, operator: Peer): Omit<Vote, 'signature'> {
  const { chain, height } = entry;
  return { chain, height, round: 0, operator, isPrecommit: true, entry: nameOf(pure, 'entry', entry) };
}

/** Returns an operator's endorsement. `sign` signs a hash with that operator's key. */
export function endorse(
  pure: Pure,
  entry: Entry,
  operator: Peer,
  sign: (hash: string) => string,
): Endorsement {
  const terms = precommitOf(pure, entry, operator);
  return { entry, vote: { ...terms, signature: sign(nameOf(pure, 'vote', terms)) } };
}

/** Returns true if the entry continues this log, and one of the operators that it names has signed it. */
export function isValidEndorsement(pure: Pure, chain: Chain, { entry, vote }: Endorsement): boolean {
  const { appointments, continuedWallUs } = entry;
  const made = continuedWallUs === null ? null : makeContinuation(chain, appointments, continuedWallUs);
  if (made === null || nameOf(pure, 'entry', made) !== nameOf(pure, 'entry', entry)) return false;
  const hash = nameOf(pure, 'vote', precommitOf(pure, entry, vote.operator));
  return (
    appointments.some(({ operator }) => operator === vote.operator) &&
    nameOf(pure, 'vote', vote) === hash &&
    pure.verify(vote.operator, hash, vote.signature)
  );
}

export function isValidContinuation(pure: Pure, chain: Chain, decision: Decision): boolean {
  const { entry, votes } = decision;
  return (
    votes.length > 0 &&
    findUnsigned(decision).length === 0 &&
    votes.every((vote) => isValidEndorsement(pure, chain, { entry, vote }))
  );
}

/** Returns the appointments whose operators have not signed the continuation yet. */
export function findUnsigned({ entry, votes }: Decision): Appointment[] {
  return entry.appointments.filter(({ operator }) => votes.every((vote) => vote.operator !== operator));
}

/** Returns the continuations that lack signatures, newest first. */
export function waitingContinuationsOf(archive: Archive): Decision[] {
  const waiting = new Map<string, Decision>();
  for (const { entry, vote } of openDocumentsOf(archive, 'endorsement'))
    waiting.set(vote.entry, { entry, votes: [...(waiting.get(vote.entry)?.votes ?? []), vote] });
  return [...waiting.values()].sort(
    (left, right) => right.entry.continuedWallUs! - left.entry.continuedWallUs!,
  );
}

/** Returns the signed continuation if this endorsement is the last that it needs, or else null. */
export function completeContinuation(archive: Archive, { entry, vote }: Endorsement): Decision | null {
  const known = openDocumentsOf(archive, 'endorsement').map((one) => one.vote);
  const decision = { entry, votes: [...known.filter((one) => one.entry === vote.entry), vote] };
  return findUnsigned(decision).length === 0 ? decision : null;
}

/** Returns false for a continuation that may not contest the entries of `current`. */
export function mayContest(current: Chain, entry: Entry, wallUs: number): boolean {
  return !isContinuation(entry) || isCurrentQuorum(current, entry.appointments, wallUs);
}

/**
 * Returns true if the signers are a quorum both with and without the operators on probation. Otherwise a founder could undo
 * the admission of all others.
 */
export function isCurrentQuorum(
  current: Chain,
  signed: readonly { readonly operator: Peer }[],
  wallUs: number,
): boolean {
  const latestWallUs = Math.max(wallUs, current.wallUs);
  const rules = rulesAt(current, current.effects, latestWallUs);
  const signers = new Set(signed.map(({ operator }) => operator));
  return [rules.seats, electorateOf(rules, latestWallUs)].every(
    (seats) => seats.filter(({ operator }) => signers.has(operator)).length >= quorumOf(seats.length),
  );
}

/** Returns true if a continuation in the log has appointed the node in this boot. */
export function isContinuedBy({ decisions }: Archive, node: Peer, bootCount: number): boolean {
  return decisions.some(
    ({ entry }) =>
      isContinuation(entry) &&
      entry.appointments.some(({ validator, boot }) => validator === node && boot === bootCount),
  );
}
