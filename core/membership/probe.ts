import { NOBODY, type Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { drawBelow } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { ACK, NACK, PING, PING_REQ } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import {
  countRefusal,
  REFUSAL_FORGED,
  REFUSAL_FULL,
  REFUSAL_LATE,
  REFUSAL_STRANGER,
} from '../base/refusals.ts';
import { reply, send } from '../base/send.ts';
import { changeScore, probeIntervalUs, scoreOfFailure } from './health.ts';
import type { MemberTable } from './member-table.ts';
import { ALIVE, LEFT } from './member.ts';
import { PROBED_IN_TIME, PROBED_NO_REPLY, PROBED_INDIRECTLY, PROBED_LATE } from './probe-results.ts';
import { accuse } from './transitions.ts';
import { MAX_RELAYS, type Membership } from './membership-state.ts';
import { sampleMembers } from './members.ts';
import { mergeUpdates, MAX_PIGGYBACK, takeUpdates } from './gossip-updates.ts';
import { testNodesOf } from './testers.ts';

/** A relay sends its NACK after this share of the probe timeout, so that the NACK arrives before the requester gives up. */
const NACK_AFTER_PERCENT = 80;

export function startProbing(node: Node, membership: Membership, now: Now): void {
  const { probeUs } = node.config.parameters;
  membership.nextProbeUs = now.monoUs + 1 + drawBelow(node.random, Math.min(probeUs, 1 << 20));
}

export function nextProbingUs({ probe, nextProbeUs, relays }: Membership): number {
  let nextUs = Math.min(nextProbeUs, probe.timeoutUs);
  for (let i = 0; i < relays.length; i++) nextUs = Math.min(nextUs, relays[i].nackUs, relays[i].untilUs);
  return nextUs;
}

export function onProbeAlarm(step: Step, membership: Membership): void {
  if (membership.relays.length > 0) onRelaysAlarm(step, membership);
  if (step.now.monoUs >= membership.nextProbeUs) {
    endProbe(step, membership);
    beginProbe(step, membership);
  } else if (step.now.monoUs >= membership.probe.timeoutUs) requestIndirectProbes(step, membership);
}

/** Probes the next member of the round. Dead members are skipped, but suspects are probed. */
function beginProbe(step: Step, membership: Membership): void {
  const { node, now } = step;
  const { probe, table, score } = membership;
  const { probeUs, probeTimeoutUs, buddy } = node.config.parameters;
  membership.nextProbeUs = now.monoUs + probeIntervalUs(probeUs, score);
  // A tester is probed outside the round, so that its silence affects neither members nor this node's health score.
  for (const tester of testNodesOf(node)) send(step, PING, tester, { items: [] });
  const row = nextOfRound(node, membership);
  if (row < 0) return;
  probe.peer = table.peerAt(row);
  probe.sentUs = now.monoUs;
  probe.timeoutUs = now.monoUs + probeTimeoutUs;
  probe.isAcked = false;
  probe.nacksExpected = 0;
  probe.nacks = 0;
  // Lifeguard's buddy system: tell a suspect that it is suspected, so that it can refute immediately.
  const mustNotify = buddy > 0 && table.stateAt(row) !== ALIVE;
  const body = takeUpdates(node, membership, MAX_PIGGYBACK, mustNotify ? row : -1);
  probe.n = send(step, PING, probe.peer, body);
}

function nextOfRound(node: Node, { probe, table, isLeaving }: Membership): number {
  const others = table.count - 1;
  if (isLeaving) return -1;
  // Search up to two rounds, because the dead members may come last in one round and first in the next.
  for (let tries = 0; tries < 2 * others; tries++) {
    if (probe.turn >= others) probe.turn = 0;
    const row = table.takeTurn(probe.turn, probe.turn + drawBelow(node.random, others - probe.turn));
    probe.turn++;
    if (table.isLiveAt(row)) return row;
  }
  return -1;
}

/** Asks other members to probe a target that has not answered in time. */
function requestIndirectProbes({ node, out }: Step, membership: Membership): void {
  const { probe } = membership;
  const { indirectProbes, nacks } = node.config.parameters;
  probe.timeoutUs = NEVER_US;
  const others = sampleMembers(node, indirectProbes, probe.peer);
  for (const other of others) {
    out.send(PING_REQ, node.self, other, node.self, node.bootCount, probe.n, 1, { target: probe.peer });
  }
  if (nacks > 0) probe.nacksExpected = others.length;
}

function endProbe(step: Step, membership: Membership): void {
  const { probe, table } = membership;
  const target = probe.peer;
  probe.peer = NOBODY;
  probe.timeoutUs = NEVER_US;
  const row = target === NOBODY ? -1 : table.find(target);
  if (row < 0 || probe.isAcked) return;
  const change = scoreOfFailure(probe.nacksExpected, probe.nacks);
  membership.score = changeScore(membership.score, change, step.node.config.parameters.healthMax);
  table.noteProbe(row, PROBED_NO_REPLY);
  accuse(step, membership, row, table.incarnationAt(row), step.node.self);
  // Notify the suspect now, not at its next probe, so that it refutes early if the fault was on this node's side.
  notifySuspect(step, membership, target);
}

/** Tells a member that it is considered suspect or dead, because only the member itself can refute that. */
export function notifySuspect(step: Step, membership: Membership, peer: Peer): void {
  const { table } = membership;
  const row = table.find(peer);
  if (row < 0 || step.node.config.parameters.buddy === 0 || !isSuspectOrDead(table, row)) return;
  const body = takeUpdates(step.node, membership, MAX_PIGGYBACK, row);
  send(step, PING, peer, body);
}

export function onPing(step: Step, membership: Membership, envelope: Envelope<typeof PING>): void {
  const { table } = membership;
  const { from, origin } = envelope;
  const row = table.find(from);
  if (row >= 0) table.see(row, step.now.monoUs, origin === from ? envelope.originBoot : 0);
  mergeUpdates(step, membership, from, envelope.body);
  const mustNotify = row >= 0 && isSuspectOrDead(table, row);
  reply(step, envelope, ACK, takeUpdates(step.node, membership, MAX_PIGGYBACK, mustNotify ? row : -1, true));
}

export function isSuspectOrDead(table: MemberTable, row: number): boolean {
  const state = table.stateAt(row);
  return state !== ALIVE && state !== LEFT;
}

export function onAck(step: Step, membership: Membership, envelope: Envelope<typeof ACK>): void {
  const { node, now } = step;
  const { probe, table } = membership;
  const { from, origin, originBoot, n } = envelope;
  const row = table.find(from);
  if (row < 0) {
    countRefusal(node, REFUSAL_STRANGER);
    return;
  }
  table.see(row, now.monoUs, 0);
  mergeUpdates(step, membership, from, envelope.body);
  if (origin !== node.self) forwardAck(step, membership, envelope);
  else if (probe.peer !== NOBODY && probe.n === n && originBoot === node.bootCount)
    noteAnswer(node, membership, now, from);
}

/** Records a direct or indirect ACK for the current probe. */
function noteAnswer(node: Node, membership: Membership, now: Now, from: Peer): void {
  const { probe, table } = membership;
  const { probeTimeoutUs, healthMax } = node.config.parameters;
  const target = table.find(probe.peer);
  if (target < 0) return;
  const isDirect = from === probe.peer;
  const takenUs = now.monoUs - probe.sentUs;
  if (isDirect) table.noteRoundTrip(target, takenUs);
  if (isDirect) table.noteProbe(target, takenUs < probeTimeoutUs ? PROBED_IN_TIME : PROBED_LATE);
  else if (!probe.isAcked) table.noteProbe(target, PROBED_INDIRECTLY);
  if (probe.isAcked) return;
  probe.isAcked = true;
  probe.timeoutUs = NEVER_US;
  membership.score = changeScore(membership.score, -1, healthMax);
}

export function onPingReq(
  { node, now, out }: Step,
  membership: Membership,
  envelope: Envelope<typeof PING_REQ>,
): void {
  const { relays } = membership;
  const { target } = envelope.body;
  const { from, originBoot, n } = envelope;
  if (relays.length >= MAX_RELAYS || envelope.origin !== from) {
    countRefusal(node, envelope.origin === from ? REFUSAL_FULL : REFUSAL_FORGED);
    return;
  }
  const { probeTimeoutUs, probeUs, nacks } = node.config.parameters;
  const nackUs = nacks > 0 ? now.monoUs + Math.floor((probeTimeoutUs * NACK_AFTER_PERCENT) / 100) : NEVER_US;
  relays.push({ origin: from, originBoot, n, target, nackUs, untilUs: now.monoUs + probeUs });
  // The target may already have been removed here. The requester then gets only a NACK.
  if (mark('probe-unknown', membership.table.find(target) < 0)) return;
  const updates = takeUpdates(node, membership, MAX_PIGGYBACK, -1, false);
  out.send(PING, node.self, target, from, originBoot, n, 1, updates);
}

export function onNack(node: Node, { probe }: Membership, envelope: Envelope): void {
  const isOfProbe = probe.peer !== NOBODY && probe.n === envelope.n && envelope.originBoot === node.bootCount;
  if (isOfProbe && envelope.origin === node.self && probe.nacks < probe.nacksExpected) probe.nacks++;
  else countRefusal(node, REFUSAL_LATE);
}

/** Forwards the ACK of an indirect probe to the member that requested the probe. */
function forwardAck({ node, out }: Step, { relays }: Membership, envelope: Envelope): void {
  const { from, origin, originBoot, n } = envelope;
  const place = relays.findIndex(
    (one) => one.n === n && one.target === from && one.origin === origin && one.originBoot === originBoot,
  );
  if (place < 0) return;
  relays.splice(place, 1);
  out.send(ACK, node.self, origin, origin, originBoot, n, 1, { items: [] });
}

function onRelaysAlarm({ node, now, out }: Step, membership: Membership): void {
  let kept = 0;
  const { relays } = membership;
  for (const relay of relays) {
    if (relay.nackUs <= now.monoUs) {
      relay.nackUs = NEVER_US;
      out.send(NACK, node.self, relay.origin, relay.origin, relay.originBoot, relay.n, 1, {});
    }
    if (relay.untilUs > now.monoUs) relays[kept++] = relay;
  }
  relays.length = kept;
}
