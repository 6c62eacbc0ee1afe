import type { Peer } from '../../kernel/peers.ts';
import { HOUR_US, type Now } from '../../kernel/time.ts';
import { hasMemberType } from '../../membership/members.ts';
import { hasType } from '../../schema/manifest.ts';
import type { Node } from '../node.ts';
import {
  AGENT_USE,
  EMERGENCY,
  EMPTY_CONSENT_LOG,
  FIRST_LOCK,
  SECOND_LOCK,
  READING_USE,
} from '../../schema/consent-documents.ts';
import { visibleLog, withoutVoidPatterns } from '../../consent/consent-log.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import {
  decideUse,
  type Limit,
  type UseAuthorisation,
  type UseVerdict,
} from '../../consent/authorisation.ts';
import {
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_READY,
} from '../../schema/outcomes.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { confirmedTime, QUARANTINED } from '../metadata/absence.ts';
import { findContentsError } from './contents.ts';
import { awaitsEncryption, hasCiphertext } from './exports.ts';
import { capacityError, podError, GONE, type PodError } from '../base/errors.ts';
import { hasLease, leaseLeftUs } from '../metadata/lease.ts';
import { goneError, isDeletedOrExpired } from '../metadata/metadata.ts';
import { allocateReceiptDot } from '../base/counters.ts';
import { hostsSharingLimits } from '../base/placement.ts';
import { hasCounterRoom, hasRoom, shareOfLimit, spentAt } from '../base/receipts.ts';
import {
  ALL_VERSIONS,
  type PodCheck,
  type PodChecked,
  type PodConsented,
  type PodCopy,
  type PodFound,
  type PodRead,
  type Receipt,
} from '../../schema/pod-records.ts';
import { placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import { currentVersionsOf, type Version } from '../../schema/pod-version.ts';
import { because } from '../../wording/reason.ts';

export interface RequestOrigin {
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
}

type PodUse = Omit<PodCheck, 'askedUs'>;

/** Returns the effective reader. A compute node reads on behalf of the proposer in the permission. */
function readerOf(node: Node, { use, permission }: PodUse, origin: Peer): Peer {
  // A node knows its own type even when it is not in a cluster.
  const isCompute =
    origin === node.self ? hasType(node.config.manifest, 'compute') : hasMemberType(node, origin, 'compute');
  const isForUser = use !== READING_USE && permission !== null && isCompute;
  return isForUser ? permission.proposal.terms.proposer : origin;
}

/** Checks consent for a use (R6.2-4). With `isCounted`, the use is already counted, so usage limits are skipped. */
function checkUse(
  node: Node,
  now: Now,
  entry: PodEntry | undefined,
  read: PodUse,
  origin: Peer,
  isCounted: boolean,
): UseVerdict {
  const { pure, config } = node;
  const { owner, number, use, plan, region, permission } = read;
  const { emergencyUs } = config.parameters;
  const pod = podIdOf(pure, owner, number);
  const asked = { pod, owner, reader: readerOf(node, read, origin), use, plan, region };
  const spent = isCounted ? [] : (entry?.wanted?.spent ?? []);
  const consentLog = entry?.metadata.consentLog ?? EMPTY_CONSENT_LOG;
  const today = { wallUs: now.wallUs, emergencyUs, voidedWallUs: config.voidedWallUs };
  const verdict = decideUse(pure, today, asked, permission, consentLog, spent);
  if (verdict.failedLock === 0 && node.hooks.isSharingSuspended(node, now, owner, number, asked.reader))
    return { failedLock: SECOND_LOCK, reason: because('sharing-suspended') };
  return verdict;
}

function lockError(verdict: UseVerdict): PodError | null {
  if (verdict.failedLock === 0) return null;
  const check = verdict.failedLock === FIRST_LOCK ? 'first-consent-check' : 'second-consent-check';
  return podError(CONSENT_REQUIRED, because(check, verdict.reason));
}

/** Returns the error for an unauthorised reader, which does not reveal whether the pod exists. Null if authorised. */
function findOutsiderError(
  node: Node,
  pods: PodHost,
  now: Now,
  read: PodRead,
  origin: Peer,
  entry: PodEntry | undefined,
): PodError | null {
  // A reader that is authorised in some region may learn why this read failed.
  const [region = ''] = read.permission?.proposal.terms.regions ?? [];
  if (checkUse(node, now, entry, { ...read, region }, origin, true).failedLock === 0) return null;
  if (!hasLease(node, pods, now)) return NO_LEASE;
  return lockError(checkUse(node, now, entry, read, origin, true));
}

/** Checks whether a running job may still use a pod. Returns null if this host has no policy lease and so cannot tell. */
export function checkRunningUse(
  node: Node,
  pods: PodHost,
  now: Now,
  check: PodCheck,
  origin: Peer,
): Pick<PodChecked, 'refusal'> | null {
  const entry = pods.entries.get(podIdOf(node.pure, check.owner, check.number));
  const denial = lockError(checkUse(node, now, entry, check, origin, true));
  if (denial !== null) return { refusal: denial };
  if (entry === undefined) return null;
  if (isDeletedOrExpired(entry, now)) return { refusal: GONE };
  if (pods.isQuarantined) return null;
  return hasLease(node, pods, now) ? { refusal: null } : null;
}

const NO_LEASE = podError(NOT_READY, because('policy-unconfirmed'));

/** Returns why a read is denied, or null. It runs before the receipt is written and again before data is sent. */
export function findUseError(
  node: Node,
  pods: PodHost,
  now: Now,
  read: PodRead,
  asker: RequestOrigin,
  entry: PodEntry | undefined,
  isCounted = false,
): PodError | null {
  const verdict = authoriseRead(node, pods, now, read, asker, entry, isCounted);
  return verdict !== null && 'code' in verdict ? verdict : null;
}

/** Like `findUseError`, but returns the grounds if the read is allowed, or null for the owner's own read. */
export function authoriseRead(
  node: Node,
  pods: PodHost,
  now: Now,
  read: PodRead,
  asker: RequestOrigin,
  entry: PodEntry | undefined,
  isCounted: boolean,
): PodError | UseAuthorisation | null {
  const verdict = authoriseKnownRead(node, pods, now, read, asker, entry, isCounted);
  const revealsPod = verdict !== null && 'code' in verdict && verdict.code !== CONSENT_REQUIRED;
  if (!revealsPod || asker.origin === read.owner) return verdict;
  return findOutsiderError(node, pods, now, read, asker.origin, entry) ?? verdict;
}

/** Like `authoriseRead`, but its errors may reveal whether the pod exists. */
function authoriseKnownRead(
  node: Node,
  pods: PodHost,
  now: Now,
  read: PodRead,
  asker: RequestOrigin,
  entry: PodEntry | undefined,
  isCounted: boolean,
): PodError | UseAuthorisation | null {
  const { origin } = asker;
  const { owner, region, notAfterWallUs } = read;
  if (now.wallUs >= notAfterWallUs + WALL_SKEW_BOUND_US)
    return podError(DEADLINE_EXCEEDED, because('signed-request-expired'));
  if (entry === undefined) return podError(NO_CAPABLE_NODE, because('unknown-pod'));
  if (pods.isQuarantined) return QUARANTINED;
  if (isDeletedOrExpired(entry, now)) return goneError(node, entry, now);
  const rule = placementRuleOf(entry.metadata);
  if (rule === null && entry.copy !== null) return podError(NO_CAPABLE_NODE, because('policy-lost'));
  if (rule === null || entry.copy === null || entry.wanted === null)
    return podError(NO_CAPABLE_NODE, because('no-replica'));
  if (!allowsStorage(rule, region)) return podError(NO_ELIGIBLE_NODE, because('reader-region'));
  // A replica in a forbidden region serves only its handover (R6.1-9). One that awaits encryption has no other way out.
  if (!allowsStorage(rule, node.config.manifest.region) && !awaitsEncryption(entry))
    return podError(NO_CAPABLE_NODE, because('replica-in-handover'));
  if (origin === owner) return findContentsError(entry, read, versionsForOwner(entry.copy, read));
  const verdict = checkUse(node, now, entry, read, origin, isCounted);
  if (verdict.failedLock !== 0) return lockError(verdict);
  const isExposed = read.use === AGENT_USE && read.isResultEncrypted !== true;
  // An agent's stored results can reveal its input, so they must be encrypted if the pod is (R4-6, R6.1-4).
  if (isExposed && hasCiphertext(entry.copy))
    return podError(NO_ELIGIBLE_NODE, because('result-key-required'));
  if (!hasLease(node, pods, now)) return NO_LEASE;
  if (isCounted && isOverwritten(entry.wanted, node.self, asker))
    return podError(NOT_READY, because('pod-changed'));
  const unavailable = findContentsError(entry, read, versionsFor(entry.copy, read));
  if (unavailable !== null) return unavailable;
  const reader = readerOf(node, read, origin);
  const spent = isCounted
    ? null
    : findCountError(node, pods, now, entry, entry.wanted, reader, verdict.limits);
  return spent ?? verdict;
}

/** Checks that this host has room for another receipt, and has uses left in its share of the authorisation's limit. */
function findCountError(
  node: Node,
  pods: PodHost,
  now: Now,
  entry: PodEntry,
  copy: PodCopy,
  reader: Peer,
  limits: readonly Limit[],
): PodError | null {
  if (!hasRoom(copy, reader)) return capacityError(because('access-log-full'));
  if (
    limits.length > 0 &&
    !hasCounterRoom(copy, limits, confirmedTime(pods, now).wallUs - 2 * WALL_SKEW_BOUND_US)
  )
    return capacityError(because('counted-consent-limit'));
  const holders = hostsSharingLimits(node, pods, now, entry.pod, placementRuleOf(entry.metadata)!);
  const isSpent = limits.some(
    ({ under, most }) => spentAt(copy.spent, under, node.self) >= shareOfLimit(most, holders, node.self),
  );
  return isSpent ? podError(NO_CAPABLE_NODE, because('use-share-spent')) : null;
}

/** Builds the receipt for a use, before the data is sent (R6.2-1). */
export function receiptOf(
  node: Node,
  now: Now,
  entry: PodEntry,
  read: PodRead,
  { origin: asker, originBoot: askerBoot, n }: RequestOrigin,
  { authorisation, proposal, pattern }: UseAuthorisation,
): Receipt {
  const copy = entry.wanted!;
  return {
    dot: allocateReceiptDot(node, entry),
    reader: readerOf(node, read, asker),
    asker,
    askerBoot,
    n,
    use: read.use,
    purpose: read.permission!.proposal.terms.purpose,
    authorisation,
    proposal,
    pattern,
    versions: versionsFor(copy, read).map(({ dot }) => dot),
    wallUs: now.wallUs,
    permission: authorisation === EMERGENCY ? (read.permission as Receipt['permission']) : null,
  } as Receipt;
}

/** Returns the current versions that a permission covers. */
function versionsFor({ versions }: PodCopy, { permission }: PodRead): Version[] {
  const byWallUs = permission!.proposal.terms.writtenByWallUs;
  return currentVersionsOf(versions).filter(({ wallUs }) => wallUs <= byWallUs);
}

export function versionsForOwner({ versions }: PodCopy, { plan, options }: PodRead): Version[] {
  return plan === ALL_VERSIONS || options?.chunk ? versions : currentVersionsOf(versions);
}

/** The time after a read for which its receipt covers the download of the chunks. */
const DOWNLOAD_US = 6 * HOUR_US;

/** Returns true if a request for a chunk continues a read that a stored receipt records, and so is not a new use. */
export function continuesRead(copy: PodCopy | null, now: Now, read: PodRead, reader: Peer): boolean {
  const chunk = read.options?.chunk ?? null;
  if (copy === null || chunk === null) return false;
  const isSameUse = ({ asker, purpose, wallUs }: Receipt): boolean =>
    asker === reader &&
    purpose === read.permission?.proposal.terms.purpose &&
    now.wallUs < wallUs + DOWNLOAD_US;
  return copy.receipts.some((receipt) => isSameUse(receipt) && isNamed(receipt, chunk));
}

export function receiptFor({ receipts }: PodCopy, host: Peer, asker: RequestOrigin): Receipt | undefined {
  const { origin, originBoot, n } = asker;
  return receipts.find(
    (one) => one.dot.host === host && one.asker === origin && one.askerBoot === originBoot && one.n === n,
  ) as Receipt | undefined;
}

function isNamed({ versions }: Receipt, { dot: { host, epoch, n } }: Pick<Version, 'dot'>): boolean {
  return versions.some((dot) => dot.host === host && dot.epoch === epoch && dot.n === n);
}

function isOverwritten(copy: PodCopy, host: Peer, asker: RequestOrigin): boolean {
  const receipt = receiptFor(copy, host, asker);
  if (receipt === undefined || receipt.versions.length === 0) return false;
  return !currentVersionsOf(copy.versions).some((version) => isNamed(receipt, version));
}

/** Returns true if a version in a read's receipt has been overwritten. The reply may carry neither it nor its successor. */
export function omitsVersion(copy: PodCopy, host: Peer, asker: RequestOrigin): boolean {
  const receipt = receiptFor(copy, host, asker);
  if (receipt === undefined) return false;
  return (
    currentVersionsOf(copy.versions).filter((one) => isNamed(receipt, one)).length < receipt.versions.length
  );
}

/** Returns true if a retried read's receipt lacks a version that has arrived since, which the reply may not carry. */
export function isReceiptBehind(
  { copy, wanted }: PodEntry,
  read: PodRead,
  host: Peer,
  asker: RequestOrigin,
): boolean {
  const receipt = receiptFor(wanted!, host, asker);
  return receipt !== undefined && versionsFor(copy!, read).some((version) => !isNamed(receipt, version));
}

/** Builds the reply for a non-owner: only the versions in its receipt, and the time within which use must start. */
export function readReplyFor(
  node: Node,
  pods: PodHost,
  now: Now,
  entry: PodEntry,
  read: PodRead,
  asker: RequestOrigin,
): PodFound {
  const receipt = receiptFor(entry.copy!, node.self, asker);
  const versions = versionsFor(entry.copy!, read).filter(
    (version) => receipt === undefined || isNamed(receipt, version),
  );
  const copy = { versions, recent: [], receipts: [], taken: [], spent: [] } as PodFound['copy'];
  return { policy: entry.metadata.policy!, copy, keys: [], leftUs: leaseLeftUs(node, pods, now) };
}

/** Returns the pod's consent state, filtered for the caller. */
export function consentStateFor(node: Node, { pod, metadata, copy }: PodEntry, asker: Peer): PodConsented {
  const owner = metadata.policy?.terms.owner ?? null;
  const none = { pod, receipts: [], taken: [], hasSealed: false };
  if (owner === null) return { ...none, consentLog: metadata.consentLog };
  const consentLog = visibleLog(
    node.pure,
    owner,
    withoutVoidPatterns(metadata.consentLog, node.config),
    asker,
  ) as PodConsented['consentLog'];
  if (asker !== owner || copy === null) return { ...none, consentLog };
  return {
    pod,
    consentLog,
    receipts: copy.receipts,
    taken: copy.taken,
    hasSealed: hasCiphertext(copy),
  };
}
