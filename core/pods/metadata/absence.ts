import type { Peer } from '../../kernel/peers.ts';
import { mark } from '../../kernel/marks.ts';
import { HOUR_US, type Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { noteDecision, reply } from '../../base/send.ts';
import { addressOf, hasDeparted } from '../../membership/members.ts';
import {
  NOTE_POD_ABSENCE,
  NOTE_POD_OVERRIDE,
  POD_OVERRIDDEN,
  type POD_OVERRIDE,
} from '../../schema/kinds.ts';
import { NOT_READY } from '../../schema/outcomes.ts';
import type { ClockReading, PodOverride } from '../../schema/pod-records.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { isRemoved } from '../../trust/genesis.ts';
import type { Node, Step } from '../node.ts';
import { podError } from '../base/errors.ts';
import type { PodHost } from '../base/state.ts';
import { because, type Reason } from '../../wording/reason.ts';

/**
 * Long absences and clock jumps (R6.2-2). A host cannot tell one from the other: both appear as a gap between its wall clock and the
 * time that it last recorded. So a gap never erases anything. It has two effects, which end independently:
 *
 * - After a gap of more than `podAwayUs`, the host quarantines its replicas until every other pod host has sent it its metadata.
 * - Retention ignores the gap until another host's clock or an operator confirms the time.
 */

export const QUARANTINED = podError(NOT_READY, because('quarantined'));

export const CLOCK_UNCONFIRMED = podError(NOT_READY, because('clock-unconfirmed'));

/** The interval at which a running host records the time on its disk. */
export function recordIntervalUs({ config }: Node): number {
  return Math.min(HOUR_US, Math.floor(config.parameters.podAwayUs / 4));
}

/** The largest gap that can occur without a clock jump: the recorded time is up to one interval and one alarm old. */
function normalGapUs(node: Node): number {
  return 2 * recordIntervalUs(node) + node.config.parameters.podRenewUs;
}

/** Compares the wall clock with the last recorded time. Call it before anything that may serve or erase a replica. */
export function watchClock(step: Step, pods: PodHost): void {
  const { node, now } = step;
  const gapUs = now.wallUs - pods.seenWallUs;
  if (pods.seenWallUs === 0 || Math.abs(gapUs) <= normalGapUs(node)) return;
  pods.seenWallUs = now.wallUs;
  // A jump backwards cancels an earlier jump forwards, e.g. when the clock is corrected.
  const totalUs = (pods.unconfirmedUs ?? 0) + gapUs;
  pods.unconfirmedUs = totalUs > normalGapUs(node) ? totalUs : 0;
  markChanged(pods, now);
  if (pods.unconfirmedUs > 0) noteAbsence(step, because('clock-jumped'));
  // If the clock went far back, the length of the absence is unknown.
  if (mark('host-quarantined', Math.abs(gapUs) > node.config.parameters.podAwayUs))
    beginQuarantine(step, pods);
}

export function beginQuarantine(step: Step, pods: PodHost): void {
  pods.isQuarantined = true;
  // The quarantine is stored in one record with the clock gap, which is written only if the gap is not null.
  pods.unconfirmedUs ??= 0;
  markChanged(pods, step.now);
  // Only answers to requests that are sent from now on count.
  for (const peerHost of pods.peerHosts.values()) Object.assign(peerHost, { hasReported: false, askedN: 0 });
  noteAbsence(step, because('quarantine-began'));
}

/** The pod hosts whose metadata this host must merge before its quarantine ends. Removed hosts cannot answer. */
export function awaitedHosts(
  node: Node,
  { knownHosts, absent, unheard: silent, peerHosts }: PodHost,
): Peer[] {
  const { self, config } = node;
  const hosts = [...new Set([...knownHosts, ...absent, ...silent])].filter(
    (peer) => !hasDeparted(node, peer),
  );
  return hosts.filter(
    (peer) => peer !== self && !isRemoved(config.genesis, peer) && peerHosts.get(peer)?.hasReported !== true,
  );
}

/**
 * Ends the quarantine once all other hosts' metadata is on disk here. Quarantined hosts also send metadata, so they can
 * release each other. This host first waits for a warm-up, to learn of hosts that joined during its absence.
 */
export function reconcile(step: Step, pods: PodHost): void {
  const { node, now } = step;
  if (isRemoved(node.config.genesis, node.self)) return;
  if (!pods.isQuarantined || now.monoUs < pods.readyUs || awaitedHosts(node, pods).length > 0) return;
  for (const { metadataSeq, storedMetadataSeq } of pods.entries.values())
    if (storedMetadataSeq < metadataSeq) return;
  pods.isQuarantined = false;
  markChanged(pods, now);
  noteAbsence(step, because('quarantine-ended'));
}

/** Confirms the time if another host's clock agrees. Hosts on one machine share a clock, so they cannot confirm its jumps. */
export function onPeerClock(
  step: Step,
  pods: PodHost,
  peer: Peer,
  { wallUs, isUnconfirmed }: ClockReading,
): void {
  const { node, now } = step;
  const toleranceUs = Math.min(WALL_SKEW_BOUND_US, normalGapUs(node));
  if (!hasUnconfirmedClock(pods) || Math.abs(wallUs - now.wallUs) > toleranceUs) return;
  if (isUnconfirmed && machineOf(addressOf(node, peer)) === machineOf(node.config.address)) return;
  pods.unconfirmedUs = 0;
  markChanged(pods, now);
  noteDecision(step, NOTE_POD_ABSENCE, '', peer, because('clock-confirmed'));
}

/** Returns the host name in a URL. Any other address, such as a simulated node's name, counts as a separate machine. */
function machineOf(address: string): string {
  return /^\w+:\/\/(\[[^\]]*\]|[^:/]*)/.exec(address)?.[1] ?? address;
}

export function hasUnconfirmedClock({ unconfirmedUs }: PodHost): boolean {
  return (unconfirmedUs ?? 0) > 0;
}

/** Returns the current time minus unconfirmed clock jumps. Every decision to discard expired data must use it. */
export function confirmedTime({ unconfirmedUs }: PodHost, now: Now): Now {
  return unconfirmedUs === null ? now : { ...now, wallUs: now.wallUs - unconfirmedUs };
}

/** Carries out an operator's order to release the quarantine or to confirm the clock, and replies with what it changed. */
export function onPodOverride(step: Step, pods: PodHost, envelope: Envelope<typeof POD_OVERRIDE>): void {
  const order = envelope.body;
  const done: PodOverride = {
    release: order.release && pods.isQuarantined,
    confirmClock: order.confirmClock && hasUnconfirmedClock(pods),
  };
  const log = (why: Reason): void => noteDecision(step, NOTE_POD_OVERRIDE, '', envelope.from, why);
  if (done.release) {
    pods.isQuarantined = false;
    log(because('quarantine-released', because('pods-may-reappear')));
  }
  if (done.confirmClock) {
    pods.unconfirmedUs = 0;
    log(because('clock-overridden'));
  }
  if (done.release || done.confirmClock) markChanged(pods, step.now);
  reply(step, envelope, POD_OVERRIDDEN, done);
}

/** Schedules a write of the host's record at the next alarm. A write that is already under way does not count. */
function markChanged(pods: PodHost, now: Now): void {
  pods.areHostsStored = false;
  pods.knownHostsInWrite = 0;
  pods.nextRenewUs = now.monoUs;
}

function noteAbsence(step: Step, why: Reason): void {
  noteDecision(step, NOTE_POD_ABSENCE, '', step.node.self, why);
}
