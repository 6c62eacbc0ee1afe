import { store } from '../base/device-calls.ts';
import {
  claimKey,
  MAX_CLAIMS,
  MAX_REMAINING,
  MAX_UNMOVED_PODS,
  pendingShape,
  remainingShape,
  type Joined,
} from './affiliation-bodies.ts';
import type { Peer } from '../kernel/peers.ts';
import { NEVER_US, SECOND_US, type Now } from '../kernel/time.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { AFFILIATION_KEY, recordOf, type AffiliationRecord } from '../schema/disk-records.ts';
import { JOINED, NOTE_UNSTORED } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { note } from '../base/send.ts';
import { podId } from '../schema/pod-terms.ts';
import {
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  shared,
  table,
  text,
  upTo,
  type Of,
} from '../kernel/shape.ts';
import {
  address,
  certificateShape,
  MAX_OPERATORS,
  MAX_SEEDS,
  operatorSignatureShape,
  seedShape,
  termsShape,
  type Certificate,
} from '../schema/admission-documents.ts';
import { replyAddressShape, type ReplyAddress, replyTo } from '../base/reply-address.ts';
import { isFullySigned } from '../trust/admission.ts';
import { isAdmin, isOperatorInOffice } from '../trust/authority.ts';
import { because, type Reason } from '../wording/reason.ts';

/** The state of an applicant while it joins a cluster. */
const joiningShape = record({
  /** The reply address of the operator's join command. */
  order: replyAddressShape,
  certificate: optional(shared(certificateShape)),
  /** The nodes to try, the index of the next one, and the number of completed passes. */
  contacts: shared(list(seedShape, MAX_SEEDS)),
  next: integer,
  rounds: integer,
  /** The current sponsor (or NOBODY), the sequence number of the pending request or dial, and its timeout. */
  asked: peer,
  n: integer,
  dueUs: integer,
  /** The sponsor's last PENDING reply, and the number of unanswered polls since then. */
  pending: optional(shared(pendingShape)),
  silent: integer,
});
export type Joining = Of<typeof joiningShape>;

/** An open application at a sponsor. There is at most one per applicant. */
const candidacyShape = record({
  owed: replyAddressShape,
  /** The applicant's advertised address, and the sequence number of the pending dial-back (0 once it has been reached). */
  address,
  dialN: integer,
  certificate: optional(shared(certificateShape)),
  /** The terms for the operators to sign; null if the applicant already has a certificate. */
  terms: optional(shared(termsShape)),
  ticket: text(128),
  signatures: list(shared(operatorSignatureShape), MAX_OPERATORS),
  untilUs: integer,
});
export type Candidacy = Of<typeof candidacyShape>;

/** The stages of leaving: finish open work, gossip the departure, stop. */
export const DRAINING = 0;
export const SPREADING = 1;
export const GONE = 2;
const leavingShape = record({
  order: optional(replyAddressShape),
  stage: upTo(GONE),
  untilUs: integer,
  /** The deadline of the handover. `isLate` means that the node has stopped waiting for its open requests. */
  podsUntilUs: integer,
  isLate: flag,
  /** The pods that could not be handed over. */
  staying: list(podId, MAX_UNMOVED_PODS),
  stayingCount: integer,
  /** True while the owner has asked only for the handover, which then has no deadline. */
  isHeld: flag,
  /** The state that no other member has confirmed yet; see `core/joining/handover.ts`. */
  remaining: list(record({ what: remainingShape, hasHeir: flag, needsOperator: flag }), MAX_REMAINING),
  /** The confirmed version of each item, and the other members that are leaving too. */
  confirmed: table(claimKey, integer),
  leavers: list(peer, MAX_CLAIMS),
  /** The first sequence number of this departure, and the time of its next round of questions. */
  firstN: integer,
  nextAskUs: integer,
  /** The lowest number of remaining items so far, and the time at which the handover last advanced. */
  leastCount: integer,
  progressUs: integer,
  /** The bytes of pods that other hosts have pulled or verified since that number last fell. */
  movedBytes: integer,
});
export type Leaving = Of<typeof leavingShape>;

/** Returns the state of a node that has already left, such as after a restart. */
export function alreadyLeft(): Leaving {
  return {
    order: null,
    stage: GONE,
    untilUs: NEVER_US,
    podsUntilUs: 0,
    isLate: true,
    staying: [],
    stayingCount: 0,
    isHeld: false,
    remaining: [],
    confirmed: new Map(),
    leavers: [],
    firstN: 0,
    nextAskUs: 0,
    leastCount: Number.MAX_SAFE_INTEGER,
    progressUs: 0,
    movedBytes: 0,
  };
}

/** Postpones the deadline of a handover that is advancing, so that a large one can finish. */
export function noteHandoverProgress({ affiliation, config }: Node, now: Now): void {
  const leaving = affiliation?.leaving;
  if (leaving?.stage !== DRAINING) return;
  leaving.progressUs = now.monoUs;
  leaving.podsUntilUs = Math.max(leaving.podsUntilUs, now.monoUs + config.parameters.podMoveUs);
  if (leaving.isLate) leaving.untilUs = leaving.podsUntilUs;
}

const MAX_CANDIDACIES = 4_096;
/** The maximum number of join commands that await a disk write. Older ones get no reply and must be repeated. */
const MAX_UNANSWERED = 16;

export const affiliationShape = record({
  /** A certificate that the node obtained at run time, as opposed to the configured one. */
  certificate: optional(shared(certificateShape)),
  joining: optional(joiningShape),
  /** The sequence number of the pending STORE (0 if none), and the retry time after a failed one (NEVER_US if none). */
  storing: integer,
  storeAtUs: integer,
  /** The callers that receive JOINED once the certificate is on disk. */
  unanswered: list(replyAddressShape, MAX_UNANSWERED),
  candidacies: list(candidacyShape, MAX_CANDIDACIES),
  leaving: optional(leavingShape),
  isStopping: optional(flag),
});
export type Affiliation = Of<typeof affiliationShape>;

export function affiliationOf(node: Node): Affiliation {
  return (node.affiliation ??= {
    certificate: null,
    joining: null,
    storing: 0,
    storeAtUs: NEVER_US,
    unanswered: [],
    candidacies: [],
    leaving: null,
    isStopping: null,
  });
}

/** Returns the stored certificate, unless the configured one expires later and is fully signed; null if the node has neither. */
export function certificateOf({ affiliation, config, pure }: Node): Certificate | null {
  const stored = affiliation?.certificate ?? null;
  const configured = config.certificate;
  if (stored === null || configured === null) return stored ?? configured;
  const isLater = configured.untilWallUs > stored.untilWallUs;
  return isLater && isFullySigned(pure, config.genesis, configured) ? configured : stored;
}

/** Returns true if the node's certificate lacks signatures under the decisions that the node knows. */
export function hasVoidCertificate(node: Node): boolean {
  const certificate = certificateOf(node);
  return certificate !== null && !isFullySigned(node.pure, node.config.genesis, certificate);
}

export function isCertificateExpired({ untilWallUs }: Certificate, now: Now): boolean {
  return now.wallUs >= untilWallUs;
}

export function adoptCertificate(step: Step, certificate: Certificate): void {
  const affiliation = affiliationOf(step.node);
  affiliation.certificate = certificate;
  storeAffiliation(step, affiliation);
}

/** Returns true if the node is leaving or has left, and so accepts no new work. */
export function isDeparting(node: Node): boolean {
  return node.affiliation !== null && node.affiliation.leaving !== null;
}

export function drainReasonOf(node: Node): Reason | null {
  if (isDeparting(node)) return because('leaving');
  return node.affiliation?.isStopping === true ? because('shutting-down') : null;
}

export function hasLeft(node: Node): boolean {
  return node.affiliation?.leaving?.stage === GONE;
}

export function mayCommand(node: Node, from: Peer): boolean {
  const { config } = node;
  return isAdmin(config, from) || (config.obeysOperators === true && isOperatorInOffice(config, from));
}

const DISK_RETRY_US = SECOND_US;

/** Writes the certificate and the departure flag to disk, so that both survive a restart. */
export function storeAffiliation(step: Step, kept: Affiliation): void {
  const { certificate } = kept;
  kept.storeAtUs = NEVER_US;
  const affiliation: AffiliationRecord = { certificate, hasLeft: hasLeft(step.node) };
  kept.storing = store(step, 'affiliation', [{ key: AFFILIATION_KEY, record: recordOf({ affiliation }) }]);
}

/** Handles the disk's reply. If the write failed, the record stays in memory and is retried later. */
export function onAffiliationStored(step: Step, n: number, condition: number): void {
  const { affiliation } = step.node;
  // Ignore the reply if a newer write has superseded it.
  if (affiliation === null || affiliation.storing !== n) return;
  affiliation.storing = 0;
  if (condition === DISK_FINE) {
    for (const replyAddress of affiliation.unanswered.splice(0)) sendJoined(step, replyAddress);
    return;
  }
  note(step, null, NOTE_UNSTORED, step.node.self);
  affiliation.storeAtUs = step.now.monoUs + DISK_RETRY_US;
}

/** Replies JOINED once the certificate is on disk. The caller will not retry, so a restart must not undo the join. */
export function answerJoined(step: Step, replyAddress: ReplyAddress): void {
  const { affiliation } = step.node;
  const isStored = affiliation === null || (affiliation.storing === 0 && affiliation.storeAtUs === NEVER_US);
  if (isStored) sendJoined(step, replyAddress);
  else affiliation.unanswered = [...affiliation.unanswered, replyAddress].slice(-MAX_UNANSWERED);
}

function sendJoined(step: Step, replyAddress: ReplyAddress): void {
  const certificate = certificateOf(step.node);
  if (certificate !== null) replyTo(step, replyAddress, JOINED, { certificate } satisfies Joined);
}

export function retryAffiliationStore(step: Step, affiliation: Affiliation): void {
  if (step.now.monoUs >= affiliation.storeAtUs) storeAffiliation(step, affiliation);
}

export function restoreAffiliation(node: Node, { certificate, hasLeft: isGone }: AffiliationRecord): void {
  const affiliation = affiliationOf(node);
  affiliation.certificate = certificate;
  affiliation.leaving = isGone ? alreadyLeft() : null;
}

/** Returns the time of the next timer for joining, sponsoring or leaving. */
export function nextAffiliationUs({ affiliation }: Node): number {
  if (affiliation === null) return NEVER_US;
  const { joining, candidacies, leaving, storeAtUs } = affiliation;
  let nextUs = storeAtUs;
  if (joining !== null) nextUs = Math.min(nextUs, joining.dueUs);
  if (leaving !== null) nextUs = Math.min(nextUs, leaving.untilUs);
  if (leaving?.stage === DRAINING) nextUs = Math.min(nextUs, leaving.nextAskUs);
  for (const { untilUs } of candidacies) nextUs = Math.min(nextUs, untilUs);
  return nextUs;
}
