import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { LEFT, type LEAVE } from '../schema/kinds.ts';
import type { Node, Step } from '../directory/node.ts';
import { saveIndexState } from '../directory/persistence.ts';
import { countRefusal, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { reply } from '../base/send.ts';
import { isAdmin } from '../trust/authority.ts';
import { OVERLOADED } from '../schema/outcomes.ts';
import {
  affiliationOf,
  certificateOf,
  DRAINING,
  GONE,
  alreadyLeft,
  storeAffiliation,
  SPREADING,
  type Affiliation,
  type Leaving,
} from '../membership/affiliation.ts';
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { listHeirless, reviewHandover } from './handover.ts';
import { endJoining } from './joining.ts';
import { movePods, hasHandedOver, noteUnmovedPods } from '../pods/replication/handover.ts';
import { MAX_UNMOVED_PODS, type Left } from '../membership/affiliation-bodies.ts';
import { isDepartureSpread, announceDeparture, stopDetector } from '../membership/detector.ts';
import { isStarted } from '../membership/members.ts';
import { because, type Reason } from '../wording/reason.ts';

/** How long a node waits to hear whether another member already has state that only an operator could move. */
const ASK_US = 2_000_000;

/**
 * Handles the operator's leave command (R5.1-3).
 *
 * The node stops accepting work, finishes open requests and hands over its state, each within a time limit. It then
 * gossips the LEFT state, which overrides all other member states, so it is never suspected.
 */
export function onLeaveCommand(step: Step, envelope: Envelope<typeof LEAVE>): void {
  const { node, now } = step;
  const affiliation = affiliationOf(node);
  const { joining, leaving } = affiliation;
  if (joining !== null) endJoining(step, affiliation, joining, OVERLOADED, because('told-to-leave'));
  const { drainUs, podMoveUs, leaveUs } = node.config.parameters;
  const isHeld = envelope.body.isHeld === true;
  if (leaving !== null && leaving.stage !== GONE) {
    leaving.order = replyAddressOf(envelope);
    if (!leaving.isHeld || isHeld) return;
    // The owner has already waited for the handover.
    leaving.isHeld = false;
    leaving.untilUs = leaving.podsUntilUs = now.monoUs + leaveUs;
    return;
  }
  if (leaving !== null || !isStarted(node)) {
    const remaining = leaving?.remaining.map(({ what }) => what) ?? listHeirless(node, now);
    if (leaving === null && certificateOf(node) !== null) recordDeparture(step, affiliation);
    reply(step, envelope, LEFT, leftOf([], 0, remaining));
    return;
  }

  affiliation.leaving = {
    ...alreadyLeft(),
    order: replyAddressOf(envelope),
    stage: DRAINING,
    isLate: false,
    isHeld,
    firstN: node.nextN,
    untilUs: now.monoUs + drainUs,
    podsUntilUs: isHeld ? NEVER_US : now.monoUs + Math.max(drainUs, podMoveUs),
  };
  movePods(node, now);
  node.hooks.onLeaving(step);
  affiliation.candidacies = [];
  // Send a heartbeat immediately, to report that the node is draining.
  node.presence.nextBeatUs = now.monoUs;
}

/**
 * Handles the drain command before a shutdown. The node refuses new requests until restart, but stays a member. It also
 * stores the counters that it otherwise stores only periodically.
 */
export function onDrainCommand(step: Step, { from }: Envelope): void {
  const { node, now } = step;
  // Accept this command only from the node's owner, because only a restart can undo a drain.
  if (!isAdmin(node.config, from)) {
    countRefusal(node, REFUSAL_UNADMITTED);
    return;
  }
  affiliationOf(node).isStopping = true;
  if (isStarted(node)) node.presence.nextBeatUs = now.monoUs;
  if (node.index !== null) {
    node.index.keepsakes.nextConductUs = now.monoUs;
    saveIndexState(step, node.index);
  }
  node.hooks.onStopping(step);
}

/** Advances the departure if possible. It runs after every step of a leaving node. */
export function progressLeaving(step: Step): void {
  const { node, now } = step;
  const { affiliation } = node;
  const leaving = affiliation?.leaving ?? null;
  if (affiliation === null || leaving === null) return;
  if (leaving.stage === DRAINING && !leaving.isLate && now.monoUs >= leaving.untilUs) {
    // Stop waiting for open requests, but keep waiting for the handover.
    leaving.isLate = true;
    leaving.untilUs = leaving.podsUntilUs;
  }
  if (leaving.stage === DRAINING && (now.monoUs >= leaving.nextAskUs || mayAnnounce(node, now, leaving)))
    reviewHandover(step, leaving);
  const isOver = now.monoUs >= leaving.untilUs;
  if (leaving.stage === DRAINING && mayAnnounce(node, now, leaving)) {
    const staying = noteUnmovedPods(step);
    leaving.staying = staying.slice(0, MAX_UNMOVED_PODS);
    leaving.stayingCount = staying.length;
    leaving.stage = SPREADING;
    leaving.untilUs = now.monoUs + node.config.parameters.leaveUs;
    announceDeparture(node, now);
  } else if (leaving.stage === SPREADING && (isOver || isDepartureSpread(node))) {
    finish(step, affiliation, leaving);
  }
}

function mayAnnounce(node: Node, now: Now, leaving: Leaving): boolean {
  if (leaving.isHeld || now.monoUs >= node.presence.nextBeatUs) return false;
  if (now.monoUs >= leaving.untilUs) return true;
  const isAsking = now.monoUs < leaving.progressUs + ASK_US;
  if (leaving.remaining.some(({ hasHeir, needsOperator }) => hasHeir && (isAsking || !needsOperator)))
    return false;
  return (leaving.isLate || isDrained(node)) && hasHandedOver(node);
}

export function isDrained({ gateway, compute, bridge, podClient }: Node): boolean {
  if (gateway !== null && gateway.searcher.searches.size > 0) return false;
  if (podClient !== null && podClient.pending.size > 0) return false;
  if (bridge !== null && bridge.outward.searches.size + bridge.inward.searches.size > 0) return false;
  return compute === null || compute.jobs.length === 0;
}

/** Persists the departure, so that a node whose admission expired does not rejoin when its clock is corrected. */
function recordDeparture(step: Step, affiliation: Affiliation): void {
  affiliation.leaving = alreadyLeft();
  storeAffiliation(step, affiliation);
}

function finish(step: Step, affiliation: Affiliation, leaving: Leaving): void {
  const { order } = leaving;
  leaving.stage = GONE;
  leaving.untilUs = NEVER_US;
  leaving.order = null;
  stopDetector(step.node);
  step.node.presence.nextBeatUs = NEVER_US;
  storeAffiliation(step, affiliation);
  const { staying, stayingCount } = leaving;
  const remaining = leaving.remaining.map(({ what }) => what);
  if (order !== null) replyTo(step, order, LEFT, leftOf(staying, stayingCount, remaining));
}

function leftOf(staying: string[], stayingCount: number, remaining: Reason[]): Left {
  return { staying, stayingCount, remaining: remaining.length === 0 ? null : remaining };
}
