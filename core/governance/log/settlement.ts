/**
 * Settling a fork (R8.2-5). An attempt names the entry to keep, a round, and the last entry (head) of every branch. It is
 * a settlement once a quorum of the voters at each head has signed it.
 *
 * A signature cannot simply be withdrawn, because others may have completed the attempt unseen. Attempts are therefore
 * ordered, like the ballots of Paxos. An operator's choice names an attempt, and promises to sign no earlier attempt for
 * another branch, except those that it lists as already signed. An attempt is void once these promises leave it no quorum
 * at one of its heads. `nextChoices` follows three rules:
 *
 * 1. An operator keeps its promises.
 * 2. It signs for a branch only if every attempt that it has signed for another branch is void.
 * 3. It also waits until all earlier attempts for other branches are void. Until then, its choice is only a promise.
 *
 * Safety: two settlements have a common signer, because quorums intersect. If they chose differently, that signer saw by
 * rule 2 that one of them was void, and by rule 1 a void attempt is never completed. This assumes that the signer
 * remembers its choices, and that the quorums do intersect. They do if both name the same voters in some branch, or
 * voters that differ by one operator.
 *
 * Liveness: by rule 3, at most one branch has signatures that are not void. Any quorum can choose that branch in a later
 * round, so a lost key cannot freeze split choices. If all operators take part, they can void any unfinished attempt.
 *
 * A stored resolution may name no heads. It signs a unanimous attempt, which needs all voters from before the fork, comes
 * before all other attempts and promises nothing. The same rules protect it.
 */
import type { Peer } from '../../kernel/peers.ts';
import { compareTexts } from '../../kernel/texts.ts';
import { quorumOf } from '../consensus/quorum.ts';
import { MAX_HEADS, type Attempt, type Resolution } from '../documents/documents.ts';
import type { Branch, Fork } from './branches.ts';

export type ResolutionTerms = Omit<Resolution, 'signature'>;

export interface Choice extends Attempt {
  readonly operator: Peer;
  readonly isSigned: boolean;
  readonly signedOthers: readonly Attempt[];
}

/** An operator follows another's round at most this far at once, so that nobody can use up the round numbers. */
const MAX_JUMP = 64;

/** Returns the choices that concern this fork, from the earliest attempt to the latest. */
export function choicesIn(fork: Fork, resolutions: readonly ResolutionTerms[]): Choice[] {
  const isOfFork = ({ entry, choice }: ResolutionTerms): boolean =>
    choice === null ? fork.branches.some(({ first }) => first === entry) : choice.before === fork.before;
  return resolutions
    .filter(isOfFork)
    .map(({ operator, entry, choice }) => ({ ...(choice ?? UNANIMOUS), operator, entry }))
    .sort(compareAttempts);
}

const UNANIMOUS = { round: 0, heads: [], isSigned: true, signedOthers: [] };

function needsAll({ heads }: Attempt): boolean {
  return heads.length === 0;
}

function compareAttempts(left: Attempt, right: Attempt): number {
  const placeOf = (attempt: Attempt): number => (needsAll(attempt) ? -1 : attempt.round);
  return placeOf(left) - placeOf(right) || compareTexts(left.entry, right.entry);
}

function isSameAttempt(left: Attempt, right: Attempt): boolean {
  return compareAttempts(left, right) === 0 && left.heads.join() === right.heads.join();
}

export function headsOf(branches: readonly Branch[]): string[] {
  return branches.flatMap(({ heads }) => heads).sort(compareTexts);
}

/** Returns true if the operators that match are a quorum at each of these entries, which the fork must have. */
export function isQuorumAt(fork: Fork, heads: readonly string[], matches: (one: Peer) => boolean): boolean {
  return heads.every((head) => {
    const { voters } = fork.entries.get(head)!;
    return voters.filter(matches).length >= quorumOf(voters.length);
  });
}

/** Returns the first entry of the branch that a settlement has chosen. */
export function findSettled(fork: Fork, choices: readonly Choice[]): string | undefined {
  const signatures = choices.filter(({ isSigned }) => isSigned);
  const isComplete = (attempt: Attempt): boolean => {
    const signers = signatures.filter((one) => isSameAttempt(one, attempt)).map(({ operator }) => operator);
    if (needsAll(attempt)) return fork.votersBefore.every((one) => signers.includes(one));
    const named = new Set(attempt.heads.map((head) => fork.entries.get(head)?.first));
    if (named.has(undefined) || !named.has(attempt.entry) || named.size < 2) return false;
    // Former operators could name the heads from before their removal, so the latest known heads count too.
    // The chosen branch is exempt, because it grows after the settlement.
    const discarded = headsOf(fork.branches.filter(({ first }) => first !== attempt.entry));
    return isQuorumAt(fork, [...attempt.heads, ...discarded], (one) => signers.includes(one));
  };
  return fork.branches.find(({ first }) => signatures.some((one) => one.entry === first && isComplete(one)))
    ?.first;
}

/** Returns true if promises leave the attempt no quorum at one of these heads. Unknown heads prove nothing. */
function isVoid(fork: Fork, choices: readonly Choice[], attempt: Attempt, heads = attempt.heads): boolean {
  const refusers = choices
    .filter((one) => !needsAll(one) && one.entry !== attempt.entry && compareAttempts(one, attempt) > 0)
    .filter(({ signedOthers }) => !signedOthers.some((one) => isSameAttempt(one, attempt)))
    .map(({ operator }) => operator);
  if (needsAll(attempt)) return fork.votersBefore.some((one) => refusers.includes(one));
  const known = heads.filter((head) => fork.entries.has(head));
  return !isQuorumAt(fork, known, (one) => !refusers.includes(one));
}

/** Returns the attempts for other branches than `entry`'s that these choices have signed. */
function signedAgainst(choices: readonly Choice[], entry: string): Attempt[] {
  const all = choices
    .flatMap((one): Attempt[] => [...one.signedOthers, ...(one.isSigned ? [one] : [])])
    .filter((one) => one.entry !== entry);
  return all
    .filter((one, i) => all.findIndex((other) => isSameAttempt(one, other)) === i)
    .map((one) => ({ entry: one.entry, round: one.round, heads: one.heads }));
}

/** A continuation has no attempt in round 0, so a quorum can keep its validators' decision with one choice each. */
function firstRoundOf({ isContinuation }: Branch): number {
  return isContinuation ? 1 : 0;
}

/**
 * Returns what an operator must sign now to keep the branch that starts with `entry`. It is empty while the operator waits
 * for others. `known` must include all the operator's earlier choices.
 */
export function nextChoices(
  fork: Fork,
  known: readonly Choice[],
  operator: Peer,
  entry: string,
): ResolutionTerms[] {
  const own = known.filter((one) => one.operator === operator);
  const signedOthers = signedAgainst(own, entry);
  const promises = findAttempts(fork, known, operator, entry).map((attempt): Choice => ({
    ...attempt,
    operator,
    isSigned: false,
    signedOthers,
  }));
  const choices = [...known, ...promises];
  const isFree = signedOthers.every((attempt) => isVoid(fork, choices, attempt));
  const { chain, height, before } = fork;
  return promises.flatMap((attempt) => {
    const isSigned = isFree && areEarlierVoid(fork, choices, attempt);
    if (own.some((one) => isSameAttempt(one, attempt) && (one.isSigned || !isSigned))) return [];
    const choice = { before, round: attempt.round, heads: attempt.heads, isSigned, signedOthers };
    return [{ chain, height, entry, operator, choice }];
  });
}

/** Returns the earliest attempt for `entry` that the operator may still complete, and the later ones that others are in. */
function findAttempts(fork: Fork, known: readonly Choice[], operator: Peer, entry: string): Attempt[] {
  const heads = headsOf(fork.branches).slice(0, MAX_HEADS);
  const own = known.filter((one) => one.operator === operator);
  const firstRound = firstRoundOf(fork.branches.find(({ first }) => first === entry)!);
  const isOpen = (attempt: Attempt): boolean =>
    attempt.round >= firstRound &&
    own.every((one) => one.entry === entry || compareAttempts(one, attempt) < 0) &&
    !isVoid(fork, known, attempt);
  const openIn = (rounds: readonly number[]): Attempt[] =>
    [...new Set(rounds)]
      .map((round) => ({ entry, round, heads }))
      .filter(isOpen)
      .sort(compareAttempts);
  const limit = Math.max(0, ...own.map(({ round }) => round)) + MAX_JUMP;
  const later = known.flatMap(({ round }) => [round, round + 1]).filter(Number.isSafeInteger);
  const earliest = openIn([firstRound, ...later]).slice(0, 1);
  const latestByOperator = new Map(
    known.filter((one) => one.entry === entry).map((one) => [one.operator, Math.min(one.round, limit)]),
  );
  return openIn([...earliest.map(({ round }) => round), ...latestByOperator.values()]);
}

/** Checks rule 3. Of the attempts that nobody is known to have signed, the latest of each branch is the last to be void. */
function areEarlierVoid(fork: Fork, choices: readonly Choice[], attempt: Attempt): boolean {
  const { entry, round, heads } = attempt;
  const unsigned = fork.branches
    .filter(({ first }) => first !== entry)
    .flatMap((branch) => {
      const latest = compareTexts(branch.first, entry) < 0 ? round : round - 1;
      return latest < firstRoundOf(branch) ? [] : [{ entry: branch.first, round: latest, heads }];
    });
  const signed = signedAgainst(choices, entry).filter((one) => compareAttempts(one, attempt) < 0);
  // The present heads count too. Otherwise one operator could block all others by naming heads that nobody has.
  return [...unsigned, ...signed].every((one) => isVoid(fork, choices, one, [...one.heads, ...heads]));
}
