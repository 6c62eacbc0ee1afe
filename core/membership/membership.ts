/**
 * Cluster membership and failure detection: SWIM with the Lifeguard extensions (R5.2-2).
 *
 * `probe.ts` detects failures, `suspicion.ts` times them out, and `incarnation.ts` refutes false suspicions.
 * `transitions.ts` merges updates into the `MemberTable` and queues them for gossip, and `push-pull.ts` repairs
 * whatever gossip missed. `expiry.ts` enforces certificates. Other layers query membership through `members.ts`.
 */
import type { Now } from '../kernel/time.ts';
import type { Node, Step } from './node.ts';
import { certificateOf } from './affiliation.ts';
import { joinCluster, onPushPullAlarm } from './push-pull.ts';
import { ALIVE, LEFT, typesOf } from './member.ts';
import { MemberTable } from './member-table.ts';
import { nextGossipUs, onGossipAlarm } from './gossip-updates.ts';
import { createMembership, type Membership } from './membership-state.ts';
import { nextProbingUs, onProbeAlarm, startProbing, notifySuspect } from './probe.ts';
import type { Suspicion } from './suspicion.ts';
import { spread, forgetOldest, notifyMemberChange } from './updates.ts';
import { declareDead } from './transitions.ts';

/** Starts with only this node in the table, and asks seeds and remembered members for the rest. */
export function startMembership(step: Step): void {
  const { node, now } = step;
  const table = new MemberTable();
  const { manifest, address } = node.config;
  const certificate = certificateOf(node);
  const types = typesOf(manifest);
  const { self, incarnation } = node;
  const own = { peer: self, incarnation, state: ALIVE, types, address, from: null, certificate };
  table.add(node.pure.rank(self), own);
  const membership = createMembership(table, now.monoUs);
  node.membership = membership;
  startProbing(node, membership, now);
  notifyMemberChange(step, membership, node.self, types, null, ALIVE);
  joinCluster(step, membership);
}

export function onMembershipAlarm(step: Step, membership: Membership): void {
  const { node, now } = step;
  onProbeAlarm(step, membership);
  for (let i = 0; i < membership.suspicions.length;) {
    const suspicion = membership.suspicions[i];
    if (actsAtUs(node, suspicion) > now.monoUs) i++;
    else if (suspicion.isWarned) declareDead(step, membership, i);
    else warn(step, membership, suspicion);
  }
  const { forgetUs } = node.config.parameters;
  while (membership.departed.length > 0 && membership.departed[0].atUs + forgetUs <= now.monoUs) {
    forgetOldest(node, membership);
  }
  onGossipAlarm(step, membership);
  onPushPullAlarm(step, membership);
}

export function nextMembershipUs(node: Node, membership: Membership): number {
  const { suspicions, departed } = membership;
  let nextUs = Math.min(nextProbingUs(membership), nextGossipUs(membership), membership.nextSyncUs);
  for (let i = 0; i < suspicions.length; i++) nextUs = Math.min(nextUs, actsAtUs(node, suspicions[i]));
  if (departed.length > 0) nextUs = Math.min(nextUs, departed[0].atUs + node.config.parameters.forgetUs);
  return nextUs;
}

/** Returns the time of a suspicion's next action: first the final warning, then the declaration of death. */
function actsAtUs(node: Node, { dueUs, isWarned }: Suspicion): number {
  return isWarned ? dueUs : dueUs - node.config.parameters.probeTimeoutUs;
}

/**
 * Warns a suspect once more and waits one probe timeout before declaring it dead. If this node was partitioned when the
 * suspicion began, its gossip or the suspect's refutation may have been lost.
 */
function warn(step: Step, membership: Membership, suspicion: Suspicion): void {
  suspicion.isWarned = true;
  suspicion.dueUs = Math.max(suspicion.dueUs, step.now.monoUs + step.node.config.parameters.probeTimeoutUs);
  notifySuspect(step, membership, suspicion.peer);
}

/** Gossips that this node is leaving. LEFT overrides the other states, so the node is not suspected afterwards. */
export function announceLeave(node: Node, membership: Membership, now: Now): void {
  if (membership.isLeaving) return;
  membership.isLeaving = true;
  const { table } = membership;
  table.setState(0, node.pure.rank(node.self), table.incarnationAt(0) + 1, LEFT);
  membership.queue.drop(node.self);
  spread(node, membership, now, node.self, node.self);
}

export function isLeaveSpread({ isLeaving, queue }: Membership): boolean {
  return isLeaving && queue.size === 0;
}
