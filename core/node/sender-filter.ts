import type { Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import {
  REFUSED,
  TYPES,
  typeOfKind,
  AGENTS,
  CROSS,
  FIND,
  FIND_OFFERS,
  isReadForModel,
  PING,
  type Cross,
} from '../schema/kinds.ts';
import { KINDS } from './protocol.ts';
import type { Node } from './node-state.ts';
import { countRefusal, REFUSAL_OUTSIDE, REFUSAL_STRANGER } from '../base/refusals.ts';
import { reply } from '../base/send.ts';
import { NOT_ADMITTED, NOT_READY } from '../schema/outcomes.ts';
import { certificateOf, hasLeft, hasRunOut } from '../membership/affiliation.ts';
import { LEFT } from '../membership/member.ts';
import { acquaintancesOf, askStranger } from '../membership/push-pull.ts';
import { sessionWith } from '../peering/sessions.ts';

const REQUEST = TYPES.indexOf('REQUEST');
/** What asks for an answer besides requests. */
const ASKING: readonly number[] = [FIND, FIND_OFFERS, AGENTS];
/** By then who has just started knows the members, or another node has been found. */
const AGAIN_US = 500_000;

/**
 * Refuses messages between members from nodes that are none, and all work if this node is none itself. Requests are
 * answered with NOT_ADMITTED, which is definite. With the heartbeat detector nobody knows who is a member, and nothing
 * is refused.
 */
export function isTurnedAway(node: Node, now: Now, out: Outbox, envelope: Envelope): boolean {
  const { kind, from } = envelope;
  if (kind === PING && node.membership !== null && node.membership.table.find(from) < 0)
    askStranger(node, node.membership, now, out, from);
  if (KINDS[kind]?.isForMembers !== true || from === node.self || node.config.detector !== 'swim')
    return false;
  if (node.membership === null) {
    if (isUnderWay(node, envelope)) return false;
    turnAway(node, now, out, envelope, REFUSAL_OUTSIDE);
    return true;
  }
  if (isFromMember(node, envelope)) return false;
  turnAway(node, now, out, envelope, REFUSAL_STRANGER);
  if (node.membership.table.find(from) < 0) askStranger(node, node.membership, now, out, from);
  return true;
}

/** A retry of a request that is under way here: a refusal would say that nothing comes of it. */
function isUnderWay({ gateway, podClient }: Node, { origin, originBoot, n }: Envelope): boolean {
  return (
    gateway?.searcher.searches.holds(origin, originBoot, n) === true ||
    podClient?.pending.holds(origin, originBoot, n) === true
  );
}

/** Users are no nodes: what they ask for themselves gateways hear from all. What comes over a border, bridges judge by their peerings. */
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
  return (body as Cross).path.length > 0 || sessionWith(node.bridge.sessions, from) !== null;
}

/** Whether it may have missed who its members are: it has just started, or whoever could tell it does not reach it. */
function isYoung(node: Node, now: Now): boolean {
  const { startedUs, table, isTold } = node.membership!;
  if (isTold) return false;
  // One that starts again may have been greeted by a member, and its disk may have lost the others.
  const mayLack = table.liveCount <= 1 || node.bootCount > 1;
  const isNew = now.monoUs < startedUs + node.config.parameters.warmUs && mayLack;
  return isNew || acquaintancesOf(node).some((peer) => table.find(peer) < 0);
}

function turnAway(node: Node, now: Now, out: Outbox, envelope: Envelope, why: number): void {
  countRefusal(node, why);
  const { kind } = envelope;
  if (typeOfKind(kind) !== REQUEST && !ASKING.includes(kind)) return;
  const isStranger = why === REFUSAL_STRANGER;
  const certificate = isStranger ? null : certificateOf(node);
  const isOver = certificate !== null && hasRunOut(certificate, now);
  const isNew = isStranger && isYoung(node, now);
  // Another node of its cluster may do it: who asks is not to blame.
  const isElsewhere = isNew || (!isStranger && (hasLeft(node) || isOver));
  const code = isElsewhere ? NOT_READY : NOT_ADMITTED;
  const outside = isOver ? 'its admission has run out' : 'this node is in no cluster';
  const unknown = isNew ? 'this node does not know its members yet' : 'only members of the cluster ask this';
  const detail = isStranger ? unknown : outside;
  const retryAfterUs = isElsewhere ? AGAIN_US : 0;
  reply(node, out, envelope, REFUSED, { code, retryAfterUs, detail, struck: [] });
}
