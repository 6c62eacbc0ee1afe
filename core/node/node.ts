/**
 * The node state machine. A driver (the simulator or the live runtime) calls `boot`, `receive` and `wake`. Each call is
 * one deterministic step that updates the state and fills an outbox.
 *
 * This folder connects the lower layers. `node-state.ts` defines the state, `protocol.ts` collects the messages,
 * `codec.ts` encodes them, `startup.ts` restores the node from disk, and `features.ts` registers the plug-in features.
 */
import { createRandom } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { isUsersRetry, rejectsAccount, rejectsRole, rejectsSender } from './sender-filter.ts';
import { isDeparting, nextAffiliationUs } from '../membership/affiliation.ts';
import { onAffiliationAlarm } from '../joining/messages.ts';
import { nextDetectorUs, onDetectorAlarm } from '../membership/detector.ts';
import { expireMembers } from '../membership/expiry.ts';
import { progressLeaving } from '../joining/leaving.ts';
import { createPresence } from '../base/presence.ts';
import { onHeartbeatAlarm } from '../directory/heartbeat.ts';
import { hasType } from '../schema/manifest.ts';
import * as models from '../models/model-host.ts';
import * as agents from '../agents/agent-host.ts';
import * as bridges from '../requests/bridge.ts';
import * as computes from '../inference/compute.ts';
import * as gateways from '../requests/gateway.ts';
import * as indexes from '../directory/index-node.ts';
import { createPodHost } from '../pods/base/state.ts';
import { nextPodsUs, wakePods } from './pods.ts';
import type { Searcher } from '../requests/search-state.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { forgetFeatures, nextFeaturesUs, wakeFeatures } from './feature-steps.ts';
import { LOADING, READY, type Node, type Step } from './node-state.ts';
import {
  countRefusal,
  NO_REFUSALS,
  REFUSAL_IMPOSTOR,
  REFUSAL_MISPLACED,
  REFUSAL_UNKNOWN,
} from '../base/refusals.ts';
import { rejectsAfterRollback } from '../rollback/gate.ts';
import { KINDS } from './protocol.ts';
import { retryDiskOperation, load, receiveWhileStarting } from './startup.ts';
import { check } from '../kernel/check.ts';
import { assertCounters } from './assertions.ts';

export interface Boot {
  /** Must exceed the number of every earlier boot, even after a disk loss; see `nextBootNumber`. */
  readonly bootCount: number;
  /** Four fresh 32-bit words to seed the random generator. */
  readonly seedWords: readonly number[];
}

/** Starts a node and discards its in-memory state. The node contacts no peer until it has read its disk. */
export function boot(node: Node, now: Now, { bootCount, seedWords }: Boot, out: Outbox): void {
  const { manifest } = node.config;
  node.phase = LOADING;
  node.bootCount = bootCount;
  node.nextN = 1;
  node.random = createRandom(seedWords);
  node.retryAtUs = NEVER_US;
  node.presence = createPresence();
  node.membership = null;
  node.affiliation = null;
  node.refusals = NO_REFUSALS;
  node.askers = null;
  node.storingSinceUs = null;
  node.gateway = hasType(manifest, 'gateway') ? gateways.createGateway() : null;
  node.index = hasType(manifest, 'index') ? indexes.createIndexNode() : null;
  node.compute = hasType(manifest, 'compute') ? computes.NO_WORK : null;
  node.bridge = hasType(manifest, 'bridge') ? bridges.createBridge() : null;
  node.agents = null;
  node.pods = hasType(manifest, 'pod-host') ? createPodHost(node) : null;
  node.podClient = null;
  node.models = null;
  forgetFeatures(node);
  load({ node, now, out }, '');
  setAlarm(node);
}

export function receive(node: Node, now: Now, envelope: Envelope, out: Outbox): void {
  const step = { node, now, out };
  // Reject device messages that come from a network peer.
  if (envelope.from >= 0 && KINDS[envelope.kind]?.type === 'DEVICE') countRefusal(node, REFUSAL_IMPOSTOR);
  else if (node.phase !== READY) receiveWhileStarting(step, envelope);
  else {
    expireMembers(step);
    if (!rejectsSender(step, envelope)) dispatch(step, envelope);
  }
  if (isDeparting(node)) progressLeaving(step);
  setAlarm(node);
}

/** Runs all timers that are due. Waking early is harmless. */
export function wake(node: Node, now: Now, out: Outbox): void {
  const step = { node, now, out };
  if (node.phase === READY) {
    expireMembers(step);
    const { beats } = node.presence;
    onHeartbeatAlarm(step);
    onDetectorAlarm(step);
    if (node.affiliation !== null) onAffiliationAlarm(step, node.affiliation);
    if (node.gateway !== null) gateways.onGatewayAlarm(step, node.gateway);
    if (node.index !== null) indexes.onIndexAlarm(step, node.index);
    if (node.compute !== null) computes.onComputeAlarm(step, node.compute);
    if (node.bridge !== null) bridges.onBridgeAlarm(step, node.bridge);
    agents.onAgentsAlarm(step);
    models.onModelsAlarm(step);
    if (isDeparting(node)) progressLeaving(step);
    if (check !== null && node.presence.beats > beats) assertCounters(node, now);
    wakePods(step);
    wakeFeatures(step);
  } else if (now.monoUs >= node.retryAtUs) retryDiskOperation(step);
  setAlarm(node);
}

/** Passes an envelope to its declared handler, or counts the reason for not doing so. */
function dispatch(step: Step, envelope: Envelope): void {
  const { node } = step;
  const message = KINDS[envelope.kind];
  if (message === undefined) countRefusal(node, REFUSAL_UNKNOWN);
  else if (rejectsRole(step, message, envelope) || rejectsAccount(step, message, envelope)) return;
  else if (rejectsWhileClosed(step, envelope, message.isOfUsers)) return;
  else if (message.on === undefined || message.on(step, envelope.body, envelope) === false)
    countRefusal(node, REFUSAL_MISPLACED);
}

function rejectsWhileClosed(step: Step, envelope: Envelope, isOfUsers: boolean): boolean {
  const isRetry = isOfUsers && step.node.config.isClosed === true && isUsersRetry(step.node, envelope);
  return !isRetry && rejectsAfterRollback(step, envelope, isOfUsers);
}

/** Sets the node's single alarm to the earliest of its timers. */
function setAlarm(node: Node): void {
  const { presence, gateway, index, compute, bridge } = node;
  let nextUs = Math.min(presence.nextBeatUs, nextDetectorUs(node), nextAffiliationUs(node));
  if (node.phase !== READY) nextUs = Math.min(nextUs, node.retryAtUs);
  // Feature timers run only once the node is ready.
  else nextUs = Math.min(nextUs, nextFeaturesUs(node));
  nextUs = Math.min(nextUs, agents.nextAgentUs(node), nextPodsUs(node), models.nextModelsUs(node));
  if (gateway !== null) {
    nextUs = Math.min(nextUs, nextOf(gateway.searcher));
  }
  if (index !== null) nextUs = Math.min(nextUs, indexes.nextIndexAlarm(index));
  if (compute !== null) nextUs = Math.min(nextUs, compute.nextWorkingUs, compute.nextCheckUs ?? NEVER_US);
  if (bridge !== null) {
    nextUs = Math.min(nextUs, bridge.sessions.nextBeatUs, bridge.nextOffersUs);
    nextUs = Math.min(nextUs, bridge.directory.nextNewsUs, bridge.directory.nextRoundUs);
    nextUs = Math.min(nextUs, nextOf(bridge.outward), nextOf(bridge.inward));
  }
  node.wakeAtUs = nextUs;
}

function nextOf(searcher: Searcher): number {
  return Math.min(searcher.nextWorkingUs, searcher.searches.deadlines.nextUs);
}
