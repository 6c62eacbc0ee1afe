import { NOBODY, type Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { NOTE_DEAD, NOTE_LEFT, NOTE_SUSPECTED, type RejectedCandidate } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_FULL, REFUSAL_MALFORMED, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { note, noteDecision } from '../base/send.ts';
import { isAdmitted } from '../trust/admission.ts';
import { mergeRenewal } from './expiry.ts';
import { beginOutage, endOutage } from './health.ts';
import { onUpdateAboutSelf, MAX_INCARNATION_JUMP } from './incarnation.ts';
import { ALIVE, DEAD, isLiveState, isNewer, LEFT, memberShape, SUSPECT, type Member } from './member.ts';
import type { Membership } from './membership-state.ts';
import { confirmationsNeeded, suspicionLastsUs, suspicionTimeoutUs } from './suspicion.ts';
import {
  spread,
  spreadNewcomer,
  suspicionOf,
  endSuspicion,
  forgetOldest,
  notifyMemberChange,
} from './updates.ts';
import { because } from '../wording/reason.ts';

/** Merges one update that `speaker` sent. Returns the row of its subject, or −1 if the subject is not a member. */
export function mergeUpdate(step: Step, membership: Membership, update: Member, speaker: Peer): number {
  const { table } = membership;
  const knownRow = table.findHeard(update);
  if (knownRow >= 0) return knownRow;
  if (update.peer === step.node.self) {
    onUpdateAboutSelf(step, membership, update);
    mergeRenewal(step, membership, update);
    return 0;
  }
  let row = table.find(update.peer);
  if (row < 0) {
    // Ignore the death or departure of an unknown member.
    if (!isLiveState(update.state)) return -1;
    row = addMember(step, membership, update);
    if (row < 0) return -1;
  }
  // A member's own updates may jump by any amount, because it may have refuted forgeries that this node never saw.
  const isTooHigh = update.incarnation > table.incarnationAt(row) + MAX_INCARNATION_JUMP;
  if (isTooHigh && update.peer !== speaker) countRefusal(step.node, REFUSAL_MALFORMED);
  else mergeState(step, membership, row, update);
  mergeRenewal(step, membership, update);
  return row;
}

function mergeState(step: Step, membership: Membership, row: number, update: Member): void {
  const { table } = membership;
  const incarnation = table.incarnationAt(row);
  const isAccused = update.state === SUSPECT || update.state === DEAD;
  // A member that has left cannot refute a suspicion, so gossip its departure again on its behalf.
  if (mark('leaver-suspected', isAccused && table.stateAt(row) === LEFT && update.incarnation <= incarnation))
    spread(step.node, membership, step.now, update.peer, update.peer, membership.queue.drop(update.peer));
  else if (isAccused) accuse(step, membership, row, update.incarnation, update.from ?? NOBODY);
  else if (!isNewer(update.incarnation, update.state, incarnation, table.stateAt(row))) return;
  else if (update.state === ALIVE) revive(step, membership, row, update);
  else depart(step, membership, row, update.incarnation, LEFT);
}

/** Adds an unknown member as alive. Returns its row, or −1 if it is not admitted or the table is full. */
function addMember(step: Step, membership: Membership, update: Member): number {
  const { node, now } = step;
  const { table, departed } = membership;
  const { peer, types, certificate } = update;
  const isFull = table.count >= node.config.parameters.maxMembers;
  // A new member needs a valid admission certificate (R5.1-2).
  if (!isAdmitted(node.pure, node.config.genesis, certificate, peer, now)) {
    countRefusal(node, REFUSAL_UNADMITTED);
    return -1;
  }
  if (isFull && departed.length > 0) forgetOldest(node, membership);
  else if (isFull) {
    countRefusal(node, REFUSAL_FULL);
    return -1;
  }
  const isAlive = update.state === ALIVE && update.from === null;
  const row = table.add(node.pure.rank(peer), isAlive ? update : { ...update, state: ALIVE, from: null });
  spreadNewcomer(node, membership, now, peer);
  resumeTimers(node, membership, now);
  notifyMemberChange(step, membership, peer, types, null, ALIVE);
  return row;
}

/** Restarts the sync and gossip timers, which stop while a node is alone. */
function resumeTimers(node: Node, membership: Membership, now: Now): void {
  const { syncUs, gossipUs } = node.config.parameters;
  if (membership.nextSyncUs === NEVER_US) membership.nextSyncUs = now.monoUs + syncUs;
  if (membership.nextGossipUs === NEVER_US && membership.queue.size > 0)
    membership.nextGossipUs = now.monoUs + gossipUs;
}

/** Marks a member as suspect, or confirms the suspicion, on a report by `from`. A report of death counts only as suspicion. */
export function accuse(
  step: Step,
  membership: Membership,
  row: number,
  incarnation: number,
  from: Peer,
): void {
  const { node, now } = step;
  const { table } = membership;
  const known = table.incarnationAt(row);
  const state = table.stateAt(row);
  if (incarnation < known || (incarnation === known && !isLiveState(state))) return;
  const peer = table.peerAt(row);
  const accuser = isAccuser(membership, peer, from) ? from : NOBODY;
  if (state === SUSPECT && incarnation === known) {
    confirm(node, membership, now, peer, accuser);
    return;
  }
  const wasLive = isLiveState(state);
  endSuspicion(membership, peer);
  if (!wasLive) comeBack(node, membership, now, peer);
  table.setState(row, node.pure.rank(peer), incarnation, SUSPECT);
  beginSuspicion(node, membership, now, peer, accuser);
  const isOwn = from === node.self;
  noteDecision(step, NOTE_SUSPECTED, '', peer, isOwn ? because('probes-timed-out') : '', namesOf(accuser));
  const isNew = membership.queue.drop(peer);
  spread(node, membership, now, peer, accuser === NOBODY ? node.self : accuser, isNew);
  notifyMemberChange(step, membership, peer, table.typesAt(row), state, SUSPECT);
}

/** Only a live member other than the suspect counts as an accuser. */
function isAccuser({ table }: Membership, peer: Peer, from: Peer): boolean {
  if (from === peer || from === NOBODY) return false;
  const row = table.find(from);
  return row >= 0 && table.isLiveAt(row);
}

function beginSuspicion(node: Node, membership: Membership, now: Now, peer: Peer, accuser: Peer): void {
  const { suspicionMult, suspicionMaxMult, probeUs } = node.config.parameters;
  const members = membership.table.liveCount;
  const leastUs = suspicionTimeoutUs(suspicionMult, members, probeUs);
  const mostUs = leastUs * Math.max(1, suspicionMaxMult);
  const needed = confirmationsNeeded(suspicionMult, members);
  membership.suspicions.push({
    peer,
    startUs: now.monoUs,
    dueUs: now.monoUs + suspicionLastsUs(0, needed, leastUs, mostUs),
    leastUs,
    mostUs,
    isWarned: false,
    needed,
    accusers: accuser === NOBODY ? [] : [accuser],
  });
}

/** Records a confirmation: shortens the timeout and gossips it, until there are enough confirmations. */
function confirm(node: Node, membership: Membership, now: Now, peer: Peer, accuser: Peer): void {
  const suspicion = suspicionOf(membership, peer);
  if (suspicion === undefined || accuser === NOBODY) return;
  const { accusers, needed, startUs, leastUs, mostUs } = suspicion;
  if (accusers.length > needed || accusers.includes(accuser)) return;
  accusers.push(accuser);
  // After a partition, all confirmations may arrive at once and late. The suspect must still get time to refute.
  const graceUs = now.monoUs + node.config.parameters.probeTimeoutUs;
  const lastsUs = suspicionLastsUs(accusers.length - 1, needed, leastUs, mostUs);
  suspicion.dueUs = Math.min(suspicion.dueUs, Math.max(startUs + lastsUs, graceUs));
  spread(node, membership, now, peer, accuser);
}

function namesOf(...accusers: readonly Peer[]): RejectedCandidate[] {
  return accusers.filter((peer) => peer !== NOBODY).map((peer) => ({ peer, cluster: '', reason: 0 }));
}

export function declareDead(step: Step, membership: Membership, i: number): void {
  const { peer, accusers, startUs } = membership.suspicions[i];
  const row = membership.table.find(peer);
  const why = because('suspicion-unrefuted', Math.round((step.now.monoUs - startUs) / 1_000));
  noteDecision(step, NOTE_DEAD, '', peer, why, namesOf(...accusers));
  depart(step, membership, row, membership.table.incarnationAt(row), DEAD);
}

function depart(step: Step, membership: Membership, row: number, incarnation: number, state: number): void {
  const { node, now } = step;
  const { table } = membership;
  const peer = table.peerAt(row);
  const before = table.stateAt(row);
  endSuspicion(membership, peer);
  table.setState(row, node.pure.rank(peer), incarnation, state);
  if (isLiveState(before)) {
    membership.departed.push({ peer, atUs: now.monoUs });
    const seenUs = table.seenUsAt(row);
    if (state === DEAD)
      beginOutage(membership.outages, peer, seenUs === 0 ? now.monoUs : seenUs, table.bootAt(row));
  }
  if (state === LEFT) note(step, null, NOTE_LEFT, peer);
  // The node is alone again, so it soon contacts the members that it used to know.
  if (mark('node-isolated', table.liveCount < 2))
    membership.nextSyncUs = now.monoUs + node.config.parameters.joinUs;
  membership.queue.drop(peer);
  spread(node, membership, now, peer, state === DEAD ? node.self : peer);
  notifyMemberChange(step, membership, peer, table.typesAt(row), before, state);
}

/** Applies an ALIVE update with a higher incarnation. */
function revive(step: Step, membership: Membership, row: number, update: Member): void {
  const { node, now } = step;
  const { peer, types } = update;
  const { table } = membership;
  const hasOtherRoles = table.typesAt(row) !== types;
  const before = table.stateAt(row);
  endSuspicion(membership, peer);
  if (!table.isLiveAt(row)) comeBack(node, membership, now, peer);
  const member = { ...update, from: null, certificate: table.certificateAt(row) };
  table.revive(row, node.pure.rank(peer), node.pure.once(memberShape, member));
  const isNew = membership.queue.drop(peer);
  // Include the certificate of a returning member, because nodes that joined during its absence do not know it.
  spread(node, membership, now, peer, peer, isNew || !isLiveState(before));
  if (before !== ALIVE) notifyMemberChange(step, membership, peer, types, before, ALIVE);
  // The member restarted with different roles before it was declared dead, so report it as new.
  if (hasOtherRoles && isLiveState(before)) notifyMemberChange(step, membership, peer, types, null, ALIVE);
}

function comeBack(node: Node, membership: Membership, now: Now, peer: Peer): void {
  const place = membership.departed.findIndex((one) => one.peer === peer);
  if (place >= 0) membership.departed.splice(place, 1);
  endOutage(membership.outages, peer, now.monoUs);
  resumeTimers(node, membership, now);
}
