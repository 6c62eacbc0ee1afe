import { NETWORK, type Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { note, send } from '../base/send.ts';
import { certificateOf, hasLeft, isCertificateExpired } from './affiliation.ts';
import {
  announceLeave,
  isLeaveSpread,
  nextMembershipUs,
  onMembershipAlarm,
  startMembership,
} from './membership.ts';
import { isOwnAdmitted } from './expiry.ts';
import { announceTo } from './announcing.ts';
import { announcementTargets } from './members.ts';
import { notifySuspect } from './probe.ts';

/**
 * Starts the configured failure detector (R5.2-2).
 *
 * With `swim`, members probe each other and every member knows all others. With `heartbeat`, meant for very large
 * clusters, a node knows only its configured index nodes, which detect missing heartbeats.
 */
export function startDetector(step: Step): void {
  const { node, now } = step;
  // A node that is not yet admitted, or has left, runs no detector.
  if (certificateOf(node) === null || hasLeft(node)) return;
  if (mayStart(node, now)) begin(step);
  else note(step, null, kinds.NOTE_EXPIRED, node.self);
}

/** Returns true if the node's certificate is valid now. The heartbeat detector does not check this. */
function mayStart(node: Node, now: Now): boolean {
  return node.config.detector === 'heartbeat' || isOwnAdmitted(node, now);
}

function begin(step: Step): void {
  if (step.node.config.detector === 'heartbeat') {
    for (const index of announcementTargets(step.node, step.node.config.indexNodes)) announceTo(step, index);
  } else {
    routeKnown(step);
    startMembership(step);
  }
}

export function onDetectorAlarm(step: Step): void {
  const { node, now } = step;
  if (node.membership !== null) onMembershipAlarm(step, node.membership);
  else if (shouldResume(node, now)) begin(step);
}

/** Returns true if the node can resume without a join command because its certificate is valid again, e.g. after a clock fix. */
function shouldResume(node: Node, now: Now): boolean {
  if (node.config.detector === 'heartbeat' || hasLeft(node)) return false;
  const certificate = certificateOf(node);
  if (certificate === null || isCertificateExpired(certificate, now)) return false;
  return isOwnAdmitted(node, now);
}

export function nextDetectorUs(node: Node): number {
  return node.membership === null ? NEVER_US : nextMembershipUs(node, node.membership);
}

export function announceDeparture(node: Node, now: Now): void {
  if (node.membership !== null) announceLeave(node, node.membership, now);
}

/** Returns true once the gossip about this node's departure has been sent. */
export function isDepartureSpread({ membership }: Node): boolean {
  return membership === null || isLeaveSpread(membership);
}

export function stopDetector(node: Node): void {
  // Raise the incarnation, because some members may still hold the LEFT state when this node returns.
  if (node.membership !== null) node.incarnation = node.membership.table.incarnationAt(0) + 1;
  node.membership = null;
}

/** Gives the driver the addresses of seeds and remembered members. The driver finds other addresses in the member table. */
function routeKnown(step: Step): void {
  for (const { peer, address } of [...step.node.config.seeds, ...step.node.known]) {
    if (peer === null || address === '') continue;
    send(step, kinds.ROUTE, NETWORK, { peer, address });
  }
}

/** Handles a sign of life from outside SWIM. If the peer is suspected or dead here, it is notified so that it can refute. */
export function onSignOfLife(step: Step, peer: Peer): void {
  if (step.node.membership !== null) notifySuspect(step, step.node.membership, peer);
}
