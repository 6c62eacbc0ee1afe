import type { Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { NOTE_REFUTED } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { note } from '../base/send.ts';
import { ALIVE, bitOfType, DEAD, isLiveState, SUSPECT, type Member } from './member.ts';
import { MemberTable } from './member-table.ts';
import type { Membership } from './membership-state.ts';
import type { Suspicion } from './suspicion.ts';

/** Builds the update for a row. Set `isCertified` to include the certificate for receivers that may lack it. */
export function memberAt(table: MemberTable, row: number, from: Peer | null, isCertified: boolean): Member {
  if (isCertified && from === null && table.stateAt(row) === ALIVE) return table.memberAt(row);
  return {
    peer: table.peerAt(row),
    incarnation: table.incarnationAt(row),
    state: table.stateAt(row),
    types: table.typesAt(row),
    address: table.addressAt(row),
    from,
    certificate: isCertified ? table.certificateAt(row) : null,
  };
}

export function ownMember({ table }: Membership): Member {
  return memberAt(table, 0, null, true);
}

/** Returns the accuser to name in an update: the first accuser of a suspect, or this node for a dead member. */
export function accuserOf(node: Node, membership: Membership, row: number): Peer | null {
  const state = membership.table.stateAt(row);
  if (state === DEAD) return node.self;
  if (state !== SUSPECT) return null;
  return suspicionOf(membership, membership.table.peerAt(row))?.accusers[0] ?? node.self;
}

/** Queues the current state of a peer for gossip, attributed to `from`. */
export function spread(
  node: Node,
  membership: Membership,
  now: Now,
  peer: Peer,
  from: Peer,
  isNew = false,
): void {
  membership.queue.add(peer, from, isNew);
  if (membership.nextGossipUs === NEVER_US)
    membership.nextGossipUs = now.monoUs + node.config.parameters.gossipUs;
}

/** Gossips a new member. If a mass start has filled the gossip queue, schedules early table syncs instead. */
export function spreadNewcomer(node: Node, membership: Membership, now: Now, peer: Peer): void {
  if (hasRoom(node, membership)) {
    spread(node, membership, now, peer, peer, true);
    return;
  }
  const { joinUs } = node.config.parameters;
  membership.queue.restUs = joinUs;
  membership.nextSyncUs = Math.min(membership.nextSyncUs, now.monoUs + joinUs);
}

export function hasRoom(node: Node, { queue }: Membership): boolean {
  return queue.size < node.config.parameters.maxNewcomers;
}

export function suspicionOf(membership: Membership, peer: Peer): Suspicion | undefined {
  return membership.suspicions.find((one) => one.peer === peer);
}

export function endSuspicion(membership: Membership, peer: Peer): void {
  const place = membership.suspicions.findIndex((one) => one.peer === peer);
  if (place >= 0) membership.suspicions.splice(place, 1);
}

export function forgetOldest(node: Node, membership: Membership): void {
  forget(node, membership, membership.departed.shift()!.peer);
}

export function forget(node: Node, membership: Membership, peer: Peer): void {
  const { table, probe } = membership;
  const turn = table.remove(table.find(peer), node.pure.rank(peer));
  if (turn < probe.turn) probe.turn--;
  membership.queue.drop(peer);
}

export function notifyMemberChange(
  step: Step,
  membership: Membership,
  peer: Peer,
  types: number,
  before: number | null,
  state: number,
): void {
  listIndexNodes(step.node, membership, peer, (types & bitOfType('index')) !== 0 && isLiveState(state));
  step.node.hooks.onMemberChanged(step, peer, types, before, state);
}

function listIndexNodes(node: Node, membership: Membership, peer: Peer, isLive: boolean): void {
  const { indexNodes } = membership;
  const place = indexNodes.indexOf(peer);
  if (!isLive && place >= 0) indexNodes.splice(place, 1);
  if (!isLive || place >= 0) return;
  indexNodes.push(peer);
  indexNodes.sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
}

export function spreadRefutation(step: Step, membership: Membership): void {
  const { node, now } = step;
  const isNew = membership.queue.drop(node.self);
  spread(node, membership, now, node.self, node.self, isNew);
  note(step, null, NOTE_REFUTED, node.self);
}
