import type { Now } from '../kernel/time.ts';
import { mark } from '../kernel/marks.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { REFUSED, CROSS, isReadForModel, PING } from '../schema/kinds.ts';
import { KINDS, type KindEntry } from './protocol.ts';
import type { Node, Step } from './node-state.ts';
import {
  countRefusal,
  REFUSAL_MISPLACED,
  REFUSAL_OUTSIDE,
  REFUSAL_STRANGER,
  REFUSAL_UNADMITTED,
} from '../base/refusals.ts';
import { reply } from '../base/send.ts';
import { NOT_ADMITTED, NOT_READY, TRUST_TOO_LOW } from '../schema/outcomes.ts';
import { certificateOf, hasLeft, isCertificateExpired, mayCommand } from '../membership/affiliation.ts';
import { LEFT } from '../membership/member.ts';
import { knownContactsOf, queryUnknownSender } from '../membership/push-pull.ts';
import { sessionWith } from '../peering/sessions.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { isRemoved } from '../trust/genesis.ts';
import { isPermitted } from '../trust/permissions.ts';
import { findTester } from '../membership/testers.ts';
import type { Tester } from '../membership/membership-state.ts';
import { testUserOf } from '../trust/tester-certificate.ts';
import { because } from '../wording/reason.ts';
import type { Senders, TesterRule } from '../base/message.ts';
import { ACCELERATOR, DISK, KEYS, NETWORK, type Peer } from '../kernel/peers.ts';
import { isIndexNode } from '../membership/members.ts';
import { findRestriction } from '../economy/ledger/restrictions.ts';
import { countsKeyTokens } from '../economy/api-keys/api-keys.ts';

/** The retry delay, long enough for a starting node to learn the members. */
const AGAIN_US = 500_000;

/**
 * Rejects member-only messages if the sender or this node is not a member. Requests get NOT_ADMITTED, which is final,
 * or NOT_READY if a retry could succeed. The heartbeat detector has no member list, so it rejects nothing.
 * Also returns true for a tester's message that needs no further handling.
 */
export function rejectsSender(step: Step, envelope: Envelope): boolean {
  const { node } = step;
  const { kind, from } = envelope;
  const tester = findTester(node, from);
  if (tester !== undefined) return interceptsTester(step, tester, envelope);
  if (kind === PING && node.membership !== null && node.membership.table.find(from) < 0)
    queryUnknownSender(step, node.membership, from);
  if (node.config.ruled !== undefined && rejectsDemoted(step, envelope)) return true;
  if (KINDS[kind]?.isForMembers !== true || from === node.self || node.config.detector !== 'swim')
    return false;
  if (node.membership === null) {
    if (mark('retry-after-leaving', isUnderWay(node, envelope))) return false;
    rejectEnvelope(step, envelope, REFUSAL_OUTSIDE);
    return true;
  }
  if (isFromMember(node, envelope)) return false;
  rejectEnvelope(step, envelope, REFUSAL_STRANGER);
  if (node.membership.table.find(from) < 0) queryUnknownSender(step, node.membership, from);
  return true;
}

/** Rejects a message if its sender lacks the declared role. `rejectsSender` checks membership. */
export function rejectsRole(step: Step, { sentBy, denial }: KindEntry, envelope: Envelope): boolean {
  if (hasSenderRole(step.node, sentBy, envelope.from)) return false;
  countRefusal(step.node, sentBy === 'operators' ? REFUSAL_UNADMITTED : REFUSAL_MISPLACED);
  if (denial !== undefined)
    reply(step, envelope, REFUSED, { code: NOT_ADMITTED, retryAfterUs: 0, detail: denial, rejected: [] });
  return true;
}

/** Refuses a user's request if a lock, a block or a closure forbids it (R2-14). Work that has begun may finish. */
export function rejectsAccount(step: Step, { isOfUsers }: KindEntry, envelope: Envelope): boolean {
  if (!isOfUsers || countsKeyTokens(envelope.kind)) return false;
  const error = findRestriction(step.node, step.now, envelope);
  if (error === null || isUsersRetry(step.node, envelope)) return false;
  reply(step, envelope, REFUSED, { code: error.code, retryAfterUs: 0, detail: error.detail, rejected: [] });
  return true;
}

function hasSenderRole(node: Node, senders: Senders | undefined, from: Peer): boolean {
  switch (senders) {
    case 'operators':
      return mayCommand(node, from);
    case 'indexes':
      return isIndexNode(node, from);
    case 'DISK':
      return from === DISK;
    case 'ACCELERATOR':
      return from === ACCELERATOR;
    case 'KEYS':
      return from === KEYS;
    case 'NETWORK':
      return from === NETWORK;
    default:
      return true;
  }
}

/** Handles or refuses a conformance tester's message (R9-2). Returns false if the ordinary handler should receive it. */
function interceptsTester(step: Step, { certificate }: Tester, envelope: Envelope): boolean {
  const { kind, from, origin, body } = envelope;
  const rule: TesterRule<Step> = KINDS[kind]?.tester ?? {};
  if (from === certificate.subject && rule.on !== undefined && rule.on(step, body, envelope) !== false)
    return true;
  if (rule.allowsReply?.(body) === true) return false;

  // A member may name any user as the origin, which would expose that user's pods and cached answers.
  const user = testUserOf(certificate);
  const isOwnRequest = origin === from || origin === user;
  if (isOwnRequest && rule.allowsRequest?.(body, user) === true) return false;

  countRefusal(step.node, REFUSAL_UNADMITTED);
  const detail = because('tester-forbidden');
  if (KINDS[kind]?.type === 'REQUEST')
    reply(step, envelope, REFUSED, { code: NOT_ADMITTED, retryAfterUs: 0, detail, rejected: [] });
  return true;
}

/** Rejects a demoted member's requests for personal data, because a member can name any user as the origin (R8.1-5). */
function rejectsDemoted(step: Step, envelope: Envelope): boolean {
  const { kind, from } = envelope;
  if (
    isPermitted(trustCeilingOf(step.node.config, from), 'process-personal') ||
    KINDS[kind]?.isPersonal !== true
  )
    return false;
  mark('forwarder-demoted');
  const detail = because('forwarder-demoted');
  reply(step, envelope, REFUSED, { code: TRUST_TOO_LOW, retryAfterUs: 0, detail, rejected: [] });
  return true;
}

export function isUsersRetry(node: Node, envelope: Envelope): boolean {
  return envelope.from === envelope.origin && isUnderWay(node, envelope);
}

/** Returns true for a retry of an open request. Refusing it would wrongly imply that the request has no effect. */
function isUnderWay({ gateway, podClient }: Node, { origin, originBoot, n }: Envelope): boolean {
  return (
    gateway?.searcher.searches.holds(origin, originBoot, n) === true ||
    podClient?.pending.holds(origin, originBoot, n) === true
  );
}

/** Returns true for a member, for a user's own request at a gateway, or for foreign traffic that a bridge checks later. */
function isFromMember(node: Node, envelope: Envelope): boolean {
  const { kind, from, origin, body } = envelope;
  const isOfUser = KINDS[kind]!.isOfUsers && from === origin && !isReadForModel(envelope);
  if (isOfUser && node.gateway !== null) return true;
  const { table } = node.membership!;
  const row = table.find(from);
  if (row >= 0) return table.stateAt(row) !== LEFT;
  if (node.bridge === null) return false;
  if (KINDS[kind]!.isOfBridges) return sessionWith(node.bridge.sessions, from) !== null;
  if (kind !== CROSS) return false;
  return body.path.length > 0 || sessionWith(node.bridge.sessions, from) !== null;
}

/** Returns true if the member table may be incomplete, because the node has just started or cannot reach its contacts. */
function mayLackMembers(node: Node, now: Now): boolean {
  const { startedUs, table, isReported } = node.membership!;
  if (isReported) return false;
  // A restarted node may know only the one member that it has heard from, if its disk lost the list of the others.
  const mayLack = table.liveCount <= 1 || node.bootCount > 1;
  const isNew = now.monoUs < startedUs + node.config.parameters.warmUs && mayLack;
  return isNew || knownContactsOf(node).some((peer) => table.find(peer) < 0);
}

function rejectEnvelope(step: Step, envelope: Envelope, why: number): void {
  const { node, now } = step;
  countRefusal(node, why);
  if (!KINDS[envelope.kind]!.expectsReply) return;
  const isStranger = why === REFUSAL_STRANGER;
  const certificate = isStranger ? null : certificateOf(node);
  const isOver = certificate !== null && isCertificateExpired(certificate, now);
  const isNew = isStranger && mayLackMembers(node, now);
  const isOut = hasLeft(node) || isOver || isRemoved(node.config.genesis, node.self);
  // The caller is not at fault in these cases, so let it retry on another node.
  const isElsewhere = isStranger ? isNew : isOut;
  const code = isElsewhere ? NOT_READY : NOT_ADMITTED;
  const outside = isOver ? because('admission-expired') : because('no-cluster');
  const unknown = isNew ? because('members-unknown') : because('members-only');
  const detail = isStranger ? unknown : outside;
  const retryAfterUs = isElsewhere ? AGAIN_US : 0;
  reply(step, envelope, REFUSED, { code, retryAfterUs, detail, rejected: [] });
}
