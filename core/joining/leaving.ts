import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { LEFT, REFUSED } from '../schema/kinds.ts';
import type { Node } from '../directory/node.ts';
import { countRefusal, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { reply } from '../base/send.ts';
import { NOT_ADMITTED, OVERLOADED } from '../schema/outcomes.ts';
import {
  affiliationOf,
  certificateOf,
  DRAINING,
  GONE,
  ALREADY_LEFT,
  mayCommand,
  storeAffiliation,
  SPREADING,
  type Affiliation,
  type Leaving,
} from '../membership/affiliation.ts';
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { endJoining } from './joining.ts';
import { movePods, hasHandedOver, noteStaying } from '../pods/replication/handover.ts';
import { MAX_STAYING, type Left } from '../membership/affiliation-bodies.ts';
import { isDepartureSpread, announceDeparture, stopDetector } from '../membership/detector.ts';
import { isStarted } from '../membership/members.ts';
import { because } from '../wording/reason.ts';

/**
 * Handles the operator's leave command (R5.1-3).
 *
 * The node stops accepting work, finishes open requests and hands over its pods, each within a time limit. It then
 * gossips the LEFT state, which overrides all other member states, so it is never suspected.
 */
export function onLeaveCommand(node: Node, now: Now, out: Outbox, envelope: Envelope): void {
  if (!mayCommand(node, envelope.from)) {
    countRefusal(node, REFUSAL_UNADMITTED);
    const detail = because('leave-operator-only');
    reply(node, out, envelope, REFUSED, { code: NOT_ADMITTED, retryAfterUs: 0, detail, struck: [] });
    return;
  }
  const affiliation = affiliationOf(node);
  const { joining, leaving } = affiliation;
  if (joining !== null) endJoining(node, out, affiliation, joining, OVERLOADED, because('told-to-leave'));
  if (leaving !== null && leaving.stage !== GONE) {
    leaving.order = replyAddressOf(envelope);
    return;
  }
  if (leaving !== null || !isStarted(node)) {
    if (leaving === null && certificateOf(node) !== null) recordDeparture(node, out, affiliation);
    reply(node, out, envelope, LEFT, { staying: [], stayingCount: 0 } satisfies Left);
    return;
  }
  const { drainUs, podMoveUs } = node.config.parameters;
  const untilUs = now.monoUs + drainUs;
  const podsUntilUs = now.monoUs + Math.max(drainUs, podMoveUs);
  const plain = { isLate: false, staying: [], stayingCount: 0 };
  affiliation.leaving = { order: replyAddressOf(envelope), stage: DRAINING, untilUs, podsUntilUs, ...plain };
  movePods(node, now);
  affiliation.candidacies = [];
  // Send a heartbeat immediately, to report that the node is draining.
  node.presence.nextBeatUs = now.monoUs;
}

/** Handles the drain command before a shutdown. The node refuses new requests until restart, but stays a member. */
export function onDrainCommand(node: Node, now: Now, { from }: Envelope): void {
  // Accept this command only from the node's owner, because only a restart can undo a drain.
  if (!node.config.orderedBy.includes(from)) {
    countRefusal(node, REFUSAL_UNADMITTED);
    return;
  }
  affiliationOf(node).isStopping = true;
  if (isStarted(node)) node.presence.nextBeatUs = now.monoUs;
}

/** Advances the departure if possible. It runs after every step of a leaving node. */
export function progressLeaving(node: Node, now: Now, out: Outbox): void {
  const { affiliation } = node;
  const leaving = affiliation?.leaving ?? null;
  if (affiliation === null || leaving === null) return;
  if (leaving.stage === DRAINING && !leaving.isLate && now.monoUs >= leaving.untilUs) {
    // Stop waiting for open requests, but keep waiting for the pod handover.
    leaving.isLate = true;
    leaving.untilUs = leaving.podsUntilUs;
  }
  const isOver = now.monoUs >= leaving.untilUs;
  const isDone = isOver || ((leaving.isLate || isDrained(node)) && hasHandedOver(node));
  if (leaving.stage === DRAINING && isDone && now.monoUs < node.presence.nextBeatUs) {
    const staying = noteStaying(node, out);
    leaving.staying = staying.slice(0, MAX_STAYING);
    leaving.stayingCount = staying.length;
    leaving.stage = SPREADING;
    leaving.untilUs = now.monoUs + node.config.parameters.leaveUs;
    announceDeparture(node, now);
  } else if (leaving.stage === SPREADING && (isOver || isDepartureSpread(node))) {
    finish(node, out, affiliation, leaving);
  }
}

export function isDrained({ gateway, compute, bridge, podClient }: Node): boolean {
  if (gateway !== null && gateway.searcher.searches.size > 0) return false;
  if (podClient !== null && podClient.pending.size > 0) return false;
  if (bridge !== null && bridge.outward.searches.size + bridge.inward.searches.size > 0) return false;
  return compute === null || compute.jobs.length === 0;
}

/** Persists the departure, so that a node whose admission expired does not rejoin when its clock is corrected. */
function recordDeparture(node: Node, out: Outbox, affiliation: Affiliation): void {
  affiliation.leaving = { ...ALREADY_LEFT };
  storeAffiliation(node, out, affiliation);
}

function finish(node: Node, out: Outbox, affiliation: Affiliation, leaving: Leaving): void {
  const { order } = leaving;
  leaving.stage = GONE;
  leaving.untilUs = NEVER_US;
  leaving.order = null;
  stopDetector(node);
  node.presence.nextBeatUs = NEVER_US;
  storeAffiliation(node, out, affiliation);
  const { staying, stayingCount } = leaving;
  if (order !== null) replyTo(node, out, order, LEFT, { staying, stayingCount } satisfies Left);
}
