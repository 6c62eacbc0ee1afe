import { NETWORK, type Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { note, send } from '../base/send.ts';
import { certificateOf, hasLeft, hasRunOut } from './affiliation.ts';
import {
  announceLeave,
  isLeaveSpread,
  nextMembershipUs,
  onMembershipAlarm,
  startMembership,
} from './membership.ts';
import { isOwnAdmitted } from './expiry.ts';
import { onGossip } from './gossip-updates.ts';
import { announceTo } from './announcing.ts';
import { firstToHear } from './members.ts';
import { onAck, onNack, onPing, onPingReq, tellDoubted } from './probe.ts';
import { onFindMembers, onMembers } from './push-pull.ts';

/**
 * How a cluster finds out who is there (R5.2-2): one contract, two detectors. With `swim` members probe one another and each
 * knows all; with `heartbeat`, for clusters of very many, nodes know the index nodes that they are told of, which miss their
 * heartbeats.
 */
export function startDetector(node: Node, now: Now, out: Outbox): void {
  // Who has yet to be admitted, or has left, is no member.
  if (certificateOf(node) === null || hasLeft(node)) return;
  if (mayStart(node, now)) begin(node, now, out);
  else note(node, out, null, kinds.NOTE_EXPIRED, node.self);
}

/** Whether what admitted the node holds now. Where the cluster only hears heartbeats nobody asks. */
function mayStart(node: Node, now: Now): boolean {
  return node.config.detector === 'heartbeat' || isOwnAdmitted(node, now);
}

function begin(node: Node, now: Now, out: Outbox): void {
  if (node.config.detector === 'heartbeat') {
    for (const index of firstToHear(node, node.config.indexNodes)) announceTo(node, out, index);
  } else {
    routeKnown(node, out);
    startMembership(node, now, out);
  }
}

/** False if the envelope is none for this node. */
export function onDetection(node: Node, now: Now, out: Outbox, envelope: Envelope): boolean {
  const { membership } = node;
  if (membership === null) return false;
  switch (envelope.kind) {
    case kinds.PING:
      onPing(node, membership, now, out, envelope);
      return true;
    case kinds.ACK:
      onAck(node, membership, now, out, envelope);
      return true;
    case kinds.PING_REQ:
      onPingReq(node, membership, now, out, envelope);
      return true;
    case kinds.NACK:
      onNack(node, membership, envelope);
      return true;
    case kinds.GOSSIP:
      onGossip(node, membership, now, out, envelope);
      return true;
    case kinds.FIND_MEMBERS:
      onFindMembers(node, membership, now, out, envelope);
      return true;
    case kinds.MEMBERS:
      onMembers(node, membership, now, out, envelope);
      return true;
    default:
      return false;
  }
}

export function onDetectorAlarm(node: Node, now: Now, out: Outbox): void {
  if (node.membership !== null) onMembershipAlarm(node, node.membership, now, out);
  else if (isToResume(node, now)) begin(node, now, out);
}

/** A wall clock that was wrong is put right, or an admission begins to hold: the node need not be told to join. */
function isToResume(node: Node, now: Now): boolean {
  if (node.config.detector === 'heartbeat' || hasLeft(node)) return false;
  const certificate = certificateOf(node);
  if (certificate === null || hasRunOut(certificate, now)) return false;
  return isOwnAdmitted(node, now);
}

export function nextDetectorUs(node: Node): number {
  return node.membership === null ? NEVER_US : nextMembershipUs(node, node.membership);
}

/** Says to all that this node leaves. */
export function sayDeparture(node: Node, now: Now): void {
  if (node.membership !== null) announceLeave(node, node.membership, now);
}

/** Whether all that can be told have been told that this node leaves. */
export function isDepartureSpread({ membership }: Node): boolean {
  return membership === null || isLeaveSpread(membership);
}

export function stopDetector(node: Node): void {
  // Some will still know that it has left when it comes back, and others have forgotten it by then.
  if (node.membership !== null) node.incarnation = node.membership.table.incarnationAt(0) + 1;
  node.membership = null;
}

/** Tells the driver where those are whom the node asks first; all others it finds in the table. */
function routeKnown(node: Node, out: Outbox): void {
  for (const { peer, address } of [...node.config.seeds, ...node.known]) {
    if (peer === null || address === '') continue;
    send(node, out, kinds.ROUTE, NETWORK, { peer, address });
  }
}

/** A node makes itself heard in another way than by membership: if it is doubted, it hears so, and can deny it. */
export function hearOtherwise(node: Node, out: Outbox, peer: Peer): void {
  if (node.membership !== null) tellDoubted(node, node.membership, out, peer);
}
