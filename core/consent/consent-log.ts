import { compareTexts } from '../kernel/texts.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import {
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
  FIRST_LOCK,
  MAX_CONSENT_US,
  MAX_OPEN_CONSENT_REQUESTS,
  MAX_OPEN_PER_REQUESTER,
  MAX_OPEN_PATTERNS,
  MAX_OPEN_WITHDRAWALS,
  SECOND_LOCK,
  type ConsentLog,
  type Lock,
  type ConsentRequest,
  type Pattern,
  type Proposal,
  type Withdrawal,
  type ConsentReply,
} from '../schema/consent-documents.ts';
import {
  lockedPatternHash,
  patternHash,
  proposedHash,
  withdrawalHash,
  lockDecisionHash,
} from './consent-hashes.ts';
import { because, type Reason } from '../wording/reason.ts';
import { isVoid, type NodeConfig } from '../schema/config.ts';

export function isEmptyLog({ matters, patterns, withdrawals, all }: ConsentLog): boolean {
  return matters.length + patterns.length + withdrawals.length === 0 && all === null;
}

/** CRDT merge of two decisions on one lock. The owner's beats a delegate's; then the newer wins, then the stricter. */
export function mergeLockDecisions(
  owner: Peer,
  left: ConsentReply | null,
  right: ConsentReply | null,
): ConsentReply | null {
  if (left === null || right === null) return left ?? right;
  const difference =
    Number(left.by === owner) - Number(right.by === owner) ||
    left.version - right.version ||
    left.decision - right.decision ||
    right.untilWallUs - left.untilWallUs;
  if (difference !== 0) return difference > 0 ? left : right;
  return left.signature <= right.signature ? left : right;
}

/**
 * Returns true if `left` replaces `right` under the same request number. The higher round wins. If a faulty proposer
 * signs two proposals in one round, the lower signature wins, so all nodes agree.
 */
function isLaterProposal(left: Proposal, right: Proposal): boolean {
  if (left.terms.round !== right.terms.round) return left.terms.round > right.terms.round;
  return left.signature < right.signature;
}

function mergeConsentRequests(owner: Peer, left: ConsentRequest, right: ConsentRequest): ConsentRequest {
  if (left.proposal.signature !== right.proposal.signature)
    return isLaterProposal(right.proposal, left.proposal) ? right : left;
  const understood = mergeLockDecisions(owner, left.understood, right.understood);
  const decided = mergeLockDecisions(owner, left.decided, right.decided);
  if (understood === left.understood && decided === left.decided) return left;
  return { proposal: left.proposal, understood, decided } as ConsentRequest;
}

/** CRDT merge of two consent logs of a pod. Returns `left` itself if `right` adds nothing. */
export function mergeLogs(
  pure: Pick<Pure, 'rank'>,
  owner: Peer,
  left: ConsentLog,
  right: ConsentLog,
): ConsentLog {
  if (left === right || isEmptyLog(right)) return left;
  const matters = merge(
    left.matters,
    right.matters,
    ({ proposal: { terms: one } }, { proposal: { terms: other } }) =>
      pure.rank(one.proposer) - pure.rank(other.proposer) || one.number - other.number,
    (one, other) => mergeConsentRequests(owner, one, other),
  );
  const patterns = merge(
    left.patterns,
    right.patterns,
    (one, other) => one.terms.number - other.terms.number || compareTexts(one.authorised, other.authorised),
    (one) => one,
  );
  const withdrawals = merge(
    left.withdrawals,
    right.withdrawals,
    (one, other) => compareTexts(one.target, other.target),
    laterWithdrawal,
  );
  const all =
    left.all === null || right.all === null ? (left.all ?? right.all) : laterWithdrawal(left.all, right.all);

  const isSame =
    matters === left.matters &&
    patterns === left.patterns &&
    withdrawals === left.withdrawals &&
    all === left.all;
  return isSame ? left : ({ matters, patterns, withdrawals, all } as ConsentLog);
}

function laterWithdrawal(left: Withdrawal, right: Withdrawal): Withdrawal {
  if (left.wallUs !== right.wallUs) return left.wallUs > right.wallUs ? left : right;
  return left.signature <= right.signature ? left : right;
}

/** Merges two sorted lists, combining equal items with `join`. Returns `left` itself if nothing changes. */
function merge<T>(
  left: readonly T[],
  right: readonly T[],
  compare: (one: T, other: T) => number,
  join: (one: T, other: T) => T,
): readonly T[] {
  const merged = [...left];
  let isChanged = false;
  for (const item of right) {
    const at = merged.findIndex((other) => compare(other, item) === 0);
    const joined = at < 0 ? item : join(merged[at], item);
    if (at < 0) merged.push(item);
    else merged[at] = joined;
    isChanged ||= at < 0 || joined !== left[at];
  }
  return isChanged ? merged.sort(compare) : left;
}

/** Removes expired entries. Returns the same object if there are none. */
export function pruneLog(log: ConsentLog, wallUs: number): ConsentLog {
  const overUs = wallUs - 2 * WALL_SKEW_BOUND_US;
  const matters = log.matters.filter(({ proposal }) => proposal.terms.untilWallUs > overUs);
  const patterns = log.patterns.filter(
    ({ terms }) => Math.min(terms.untilWallUs, terms.wallUs + MAX_CONSENT_US) > overUs,
  );
  const isHeld = ({ target, wallUs: sentUs }: Withdrawal): boolean =>
    target === WITHDRAW_ALL || sentUs + MAX_CONSENT_US > overUs;
  const withdrawals = log.withdrawals.filter(isHeld);
  const isSame =
    matters.length === log.matters.length &&
    patterns.length === log.patterns.length &&
    withdrawals.length === log.withdrawals.length;
  return isSame ? log : { ...log, matters, patterns, withdrawals };
}

/** Removes the patterns that a salvage has voided. Returns the same object if there are none. */
export function withoutVoidPatterns(log: ConsentLog, config: NodeConfig): ConsentLog {
  const patterns = log.patterns.filter(({ terms }) => !isVoid(config, terms.wallUs));
  return patterns.length === log.patterns.length ? log : { ...log, patterns };
}

/** Returns the sequence number (stored in `wallUs`) of the owner's latest withdrawal of all consent, or 0. */
export function lastRevocation({ withdrawals }: Pick<ConsentLog, 'withdrawals'>): number {
  return withdrawals.find(({ target }) => target === WITHDRAW_ALL)?.wallUs ?? 0;
}

/** Returns the owner's advance consents that have neither expired nor been withdrawn. */
export function listPatternsInForce(pure: Pure, log: ConsentLog, wallUs: number): Pattern[] {
  return log.patterns.filter(
    ({ terms }) =>
      terms.untilWallUs > wallUs &&
      [0, terms.number].includes(lastRevocation(log)) &&
      terms.wallUs > (log.all?.wallUs ?? 0) &&
      !log.withdrawals.some(({ target }) => target === patternHash(pure, terms)),
  );
}

/** Returns a timestamp for a new authorisation that is after the last withdrawal, even if the clock is behind. */
export function timeAfterWithdrawal({ all }: Pick<ConsentLog, 'all'>, wallUs: number): number {
  return Math.max(wallUs, (all?.wallUs ?? 0) + 1);
}

export function isProposalSigned(pure: Pure, { terms, signature }: Proposal): boolean {
  return pure.verify(terms.proposer, proposedHash(pure, terms), signature);
}

export function isLockSigned(
  pure: Pure,
  lock: Lock,
  pod: string,
  proposal: string,
  word: ConsentReply,
): boolean {
  return pure.verify(word.by, lockDecisionHash(pure, lock, pod, proposal, word), word.signature);
}

export function isPatternSigned(pure: Pure, { terms, understood, authorised }: Pattern): boolean {
  const hash = patternHash(pure, terms);
  return (
    pure.verify(terms.owner, lockedPatternHash(pure, FIRST_LOCK, hash), understood) &&
    pure.verify(terms.owner, lockedPatternHash(pure, SECOND_LOCK, hash), authorised)
  );
}

function isWithdrawalSigned(pure: Pure, owner: Peer, pod: string, withdrawal: Withdrawal): boolean {
  return pure.verify(owner, withdrawalHash(pure, pod, withdrawal), withdrawal.signature);
}

/** Verifies the signature of every document in a log. Proposals and patterns in `known` are already verified. */
export function isLogSigned(
  pure: Pure,
  owner: Peer,
  pod: string,
  log: ConsentLog,
  known: ConsentLog = EMPTY_CONSENT_LOG,
): boolean {
  const { matters, patterns, withdrawals, all } = log;
  return (
    matters.every(
      (request) => known.matters.includes(request) || isConsentRequestSigned(pure, pod, request),
    ) &&
    patterns.every(
      (pattern) =>
        known.patterns.includes(pattern) || (pattern.terms.owner === owner && isPatternSigned(pure, pattern)),
    ) &&
    [...withdrawals, ...(all === null ? [] : [all])].every((withdrawal) =>
      isWithdrawalSigned(pure, owner, pod, withdrawal),
    ) &&
    withdrawals.every(({ target }) => target !== '') &&
    (all === null || all.target === '')
  );
}

function isConsentRequestSigned(
  pure: Pure,
  pod: string,
  { proposal, understood, decided }: ConsentRequest,
): boolean {
  if (!proposal.terms.pods.includes(pod) || !isProposalSigned(pure, proposal)) return false;
  const hash = proposedHash(pure, proposal.terms);
  return (
    (understood === null || isLockSigned(pure, FIRST_LOCK, pod, hash, understood)) &&
    (decided === null || isLockSigned(pure, SECOND_LOCK, pod, hash, decided))
  );
}

/**
 * Filters a log for a reader. The owner sees everything. Others see the entries that they proposed or may authorise as
 * delegates, and the withdrawals that affect those entries.
 */
export function visibleLog(pure: Pure, owner: Peer, log: ConsentLog, asker: Peer): ConsentLog {
  if (asker === owner) return log;
  const patterns = log.patterns.filter(({ terms }) => terms.delegate === asker || terms.proposer === asker);
  const delegated = patterns.filter(({ terms }) => terms.delegate === asker);
  const matters = log.matters.filter(
    ({ proposal: { terms } }) =>
      terms.proposer === asker ||
      delegated.some(({ terms: of }) => of.purpose === terms.purpose && of.use === terms.use),
  );
  const targets = [
    ...matters.map(({ proposal }) => proposedHash(pure, proposal.terms)),
    ...patterns.map(({ terms }) => patternHash(pure, terms)),
  ];
  const withdrawals = log.withdrawals.filter(
    ({ target }) => target === WITHDRAW_ALL || targets.includes(target),
  );
  return { matters, patterns, withdrawals, all: log.all };
}

/** Returns the size limit that merging two logs would exceed, or null. Entries already in the log never exceed one. */
export function findLogError(log: ConsentLog, received: ConsentLog, joined: ConsentLog): Reason | null {
  const grew = (what: 'matters' | 'patterns' | 'withdrawals'): boolean =>
    joined[what].length > log[what].length;
  if (grew('matters') && joined.matters.length > MAX_OPEN_CONSENT_REQUESTS)
    return because('pod-proposal-limit');
  for (const { proposal } of grew('matters') ? received.matters : []) {
    const { proposer } = proposal.terms;
    const own = joined.matters.filter(({ proposal: { terms } }) => terms.proposer === proposer);
    if (own.length > MAX_OPEN_PER_REQUESTER) return because('proposer-limit');
  }
  if (grew('patterns') && joined.patterns.length > MAX_OPEN_PATTERNS) return because('advance-consent-limit');
  const single = joined.withdrawals.filter(({ target }) => target !== WITHDRAW_ALL);
  const isSingle = received.withdrawals.some(({ target }) => target !== WITHDRAW_ALL);
  if (isSingle && grew('withdrawals') && single.length > MAX_OPEN_WITHDRAWALS)
    return because('withdrawal-limit');
  return null;
}
