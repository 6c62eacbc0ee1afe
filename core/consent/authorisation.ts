import type { Peer, Pure } from '../kernel/peers.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import {
  isPatternSigned,
  isProposalSigned,
  isLockSigned,
  mergeLockDecisions,
  lastRevocation,
} from './consent-log.ts';
import {
  type ConsentLog,
  DELEGATED,
  EMERGENCY,
  EXECUTE,
  EXPLICIT,
  FIRST_LOCK,
  MAX_CONSENT_US,
  SECOND_LOCK,
  STANDING,
  UNDERSTOOD,
  type ConsentRequest,
  type Pattern,
  type Permission,
  type ConsentReply,
} from '../schema/consent-documents.ts';
import { patternHash, proposedHash } from './consent-hashes.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { because, type Reason } from '../wording/reason.ts';
import { isVoid } from '../schema/config.ts';

export interface PodUse {
  readonly pod: string;
  readonly owner: Peer;
  readonly reader: Peer;
  /** Index into USES. */
  readonly use: number;
  readonly plan: string;
  readonly region: string;
}

/** How many times an authorisation is known to have been used. */
export interface UseCount {
  readonly under: string;
  readonly uses: number;
}

/** The maximum number of times that an authorisation may be used. */
export interface Limit {
  readonly under: string;
  readonly most: number;
}

export interface UseAuthorisation {
  readonly failedLock: 0;
  readonly authorisation: number;
  readonly proposal: string;
  /** Hash of the pattern (advance authorisation), or '' if the owner authorised this proposal explicitly. */
  readonly pattern: string;
  readonly limits: readonly Limit[];
}

interface DeniedUse {
  readonly failedLock: typeof FIRST_LOCK | typeof SECOND_LOCK;
  readonly reason: Reason;
}

/** The grounds for allowing a use of a pod, or else the consent lock that denies the use and why. */
export type UseVerdict = UseAuthorisation | DeniedUse;

export interface ConsentClock {
  readonly wallUs: number;
  /** Maximum duration of an emergency authorisation. */
  readonly emergencyUs: number;
  /** Authorisations that the owner dated up to this time are void, because a salvage may have lost their withdrawal. */
  readonly voidedWallUs?: number | undefined;
}

function first(reason: Reason): UseVerdict {
  return { failedLock: FIRST_LOCK, reason };
}

function second(reason: Reason): UseVerdict {
  return { failedLock: SECOND_LOCK, reason };
}

/**
 * Decides whether someone other than the owner may use a pod's data (R6.2-4). Both consent locks must be open now for
 * exactly this use. Late, duplicate or reordered documents never reopen a lock; only the owner's later decision does.
 */
export function decideUse(
  pure: Pure,
  today: ConsentClock,
  use: PodUse,
  permission: Permission | null,
  log: ConsentLog,
  spent: readonly UseCount[] = [],
): UseVerdict {
  if (permission === null) return first(because('consent-missing'));
  const { proposal, pattern } = permission;
  const { terms } = proposal;
  const error = findProposalError(today, use, permission) ?? findSupersession(permission, log);
  if (error !== null) return first(error);
  if (!isProposalSigned(pure, proposal)) return first(because('consent-proposal-unsigned'));

  const hash = proposedHash(pure, terms);
  const known = log.matters.find(({ proposal: { signature } }) => signature === proposal.signature);
  const decisions = lockDecisionsOf(pure, use, hash, permission, known);
  const patternId = pattern === null ? '' : patternHash(pure, pattern.terms);
  const withdrawn = findWithdrawal(log, hash, patternId, pattern, decisions.decided);
  if (withdrawn !== null) return second(withdrawn);
  const denial =
    pattern === null
      ? findExplicitError(today, use.owner, decisions)
      : findPatternError(pure, today, use, permission, pattern, decisions);
  if (denial !== null) return denial;
  if (isVoid(today, (pattern?.terms ?? decisions.decided!).wallUs)) return second(because('consent-void'));

  const limits: Limit[] = [];
  if (terms.uses > 0) limits.push({ under: counterKeyOf(hash, terms.untilWallUs), most: terms.uses });
  if (pattern !== null && pattern.terms.uses > 0) {
    const { untilWallUs, wallUs, uses } = pattern.terms;
    const endWallUs = Math.min(untilWallUs, wallUs + MAX_CONSENT_US);
    limits.push({ under: counterKeyOf(patternId, endWallUs), most: uses });
  }
  for (const { under, most } of limits)
    if (countSpent(spent, under) >= most) return second(because('consent-used-up'));

  const authorisation = pattern === null ? EXPLICIT : pattern.terms.authorisation;
  return { failedLock: 0, authorisation, proposal: hash, pattern: patternId, limits };
}

/** Returns the counter key for an authorisation. It includes the expiry, after which the counter can be dropped. */
function counterKeyOf(hash: string, endWallUs: number): string {
  return `${hash} ${endWallUs}`;
}

/** Returns true if counter `under` belongs to authorisation `of`. A stored key may lack the expiry. */
export function isCountedUnder(under: string, of: string): boolean {
  return under === of || (of.startsWith(under) && of[under.length] === ' ');
}

/** Returns the expiry in a counter key, or Infinity if the key has none. */
export function counterExpiryOf(under: string): number {
  const at = under.indexOf(' ');
  return at < 0 ? Infinity : Number(under.slice(at + 1));
}

function countSpent(spent: readonly UseCount[], of: string): number {
  return spent.reduce((sum, { under, uses }) => (isCountedUnder(under, of) ? sum + uses : sum), 0);
}

/** Returns how the intended use differs from the proposal, or null if it matches. */
function findProposalError(
  { wallUs }: ConsentClock,
  { pod, reader, use, plan, region }: PodUse,
  { proposal: { terms } }: Permission,
): Reason | null {
  if (terms.proposer !== reader) return because('consent-other-user');
  if (!terms.pods.includes(pod)) return because('consent-other-pod');
  if (terms.use !== use || terms.plan !== plan) return because('consent-other-operation');
  if (!isRegionAllowed(terms.regions, region)) return because('consent-other-region');
  if (wallUs >= terms.untilWallUs) return because('consent-proposal-expired');
  return null;
}

/** Rejects a proposal that has been replaced by another under the same request number. */
function findSupersession({ proposal }: Permission, { matters }: ConsentLog): Reason | null {
  const { proposer, number, round } = proposal.terms;
  const last = matters.find(
    ({ proposal: { terms } }) => terms.proposer === proposer && terms.number === number,
  );
  if (last === undefined || last.proposal.terms.round < round) return null;
  return last.proposal.signature === proposal.signature ? null : because('consent-proposal-replaced');
}

/** Returns the winning decision for each consent lock, from the log and the permission's validly signed decisions. */
function lockDecisionsOf(
  pure: Pure,
  { pod, owner }: PodUse,
  hash: string,
  permission: Permission,
  known: ConsentRequest | undefined,
): { readonly understood: ConsentReply | null; readonly decided: ConsentReply | null } {
  const valid = (lock: 1 | 2, word: ConsentReply | null): ConsentReply | null =>
    word !== null && isLockSigned(pure, lock, pod, hash, word) ? word : null;
  return {
    understood: mergeLockDecisions(
      owner,
      known?.understood ?? null,
      valid(FIRST_LOCK, permission.understood),
    ),
    decided: mergeLockDecisions(owner, known?.decided ?? null, valid(SECOND_LOCK, permission.decided)),
  };
}

function findWithdrawal(
  { withdrawals, all }: ConsentLog,
  hash: string,
  patternId: string,
  pattern: Pattern | null,
  decided: ConsentReply | null,
): Reason | null {
  if (withdrawals.some(({ target }) => target === hash || target === patternId))
    return because('consent-withdrawn');
  const revoked = lastRevocation({ withdrawals });
  const isAfter =
    revoked === 0 ||
    (pattern === null ? (decided?.version ?? 0) > revoked : pattern.terms.number === revoked);
  if (!isAfter) return because('all-consent-withdrawn');
  const signedUs = pattern === null ? (decided?.wallUs ?? 0) : pattern.terms.wallUs;
  return all !== null && signedUs <= all.wallUs ? because('all-consent-withdrawn') : null;
}

interface LockDecisions {
  readonly understood: ConsentReply | null;
  readonly decided: ConsentReply | null;
}

function findExplicitError(
  today: ConsentClock,
  owner: Peer,
  { understood, decided }: LockDecisions,
): UseVerdict | null {
  if (understood?.by !== owner) return first(because('consent-not-understood'));
  if (understood.decision !== UNDERSTOOD) return first(UNCLEAR[understood.decision]);
  if (decided?.by !== owner) return second(because('consent-not-authorised'));
  return findDecisionError(today, decided, EXPLICIT);
}

const UNCLEAR = ['', because('consent-questioned'), because('consent-rejected')];
const UNDECIDED = [
  '',
  because('consent-deferred'),
  because('consent-change-requested'),
  because('consent-rejected'),
];

function findDecisionError(
  { wallUs }: ConsentClock,
  decided: ConsentReply,
  authorisation: number,
): UseVerdict | null {
  if (decided.decision !== EXECUTE) return second(UNDECIDED[decided.decision]);
  if (decided.authorisation !== authorisation) return second(because('consent-other-mode'));
  if (wallUs >= Math.min(decided.untilWallUs, decided.wallUs + MAX_CONSENT_US))
    return second(because('consent-expired'));
  return null;
}

/**
 * Checks a use against a pattern. Delegated and emergency patterns also need the delegate's decision. An objection by
 * the owner to this proposal overrides the pattern.
 */
function findPatternError(
  pure: Pure,
  today: ConsentClock,
  use: PodUse,
  { proposal }: Permission,
  pattern: Pattern,
  { understood, decided }: LockDecisions,
): UseVerdict | null {
  const { terms } = pattern;
  const { authorisation, delegate } = terms;
  const fits =
    terms.owner === use.owner &&
    terms.pods.includes(use.pod) &&
    terms.use === use.use &&
    terms.purpose === proposal.terms.purpose &&
    (terms.proposer === null ? authorisation !== STANDING : terms.proposer === use.reader);
  if (!fits) return second(because('advance-consent-exceeded'));
  if (!isPatternSigned(pure, pattern)) return second(because('advance-consent-unsigned'));
  if (today.wallUs >= Math.min(terms.untilWallUs, terms.wallUs + MAX_CONSENT_US))
    return second(because('advance-consent-expired'));
  if (understood?.by === use.owner && understood.decision !== UNDERSTOOD)
    return first(UNCLEAR[understood.decision]);
  if (decided?.by === use.owner && decided.decision !== EXECUTE) return second(UNDECIDED[decided.decision]);
  if (authorisation === STANDING) return null;
  if (authorisation !== DELEGATED && authorisation !== EMERGENCY)
    return second(because('advance-consent-mode'));
  if (authorisation === EMERGENCY && (understood?.by !== delegate || understood.decision !== UNDERSTOOD))
    return first(because('delegate-not-understood'));
  if (decided?.by !== delegate) return second(because('delegate-not-authorised'));
  if (authorisation === EMERGENCY) {
    const isBrief = decided.untilWallUs <= decided.wallUs + today.emergencyUs;
    if (!isBrief) return second(because('emergency-too-long'));
    if (decided.wallUs > today.wallUs + WALL_SKEW_BOUND_US) return second(because('emergency-in-future'));
  }
  return findDecisionError(today, decided, authorisation);
}
