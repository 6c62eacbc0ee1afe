import type { Peer } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { GOSSIP } from '../schema/kinds.ts';
import { sampleMembers } from './members.ts';
import { MAX_GOSSIP_UPDATES, type GossipUpdates } from './member-messages.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_STRANGER } from '../base/refusals.ts';
import { retransmitLimit } from './gossip.ts';
import { roughSizeBytes, type Member } from './member.ts';
import { mergeUpdate } from './transitions.ts';
import { memberAt, accuserOf } from './updates.ts';
import type { Membership } from './membership-state.ts';
import { send } from '../base/send.ts';

/** The limits on updates piggybacked on a probe, which must fit in one packet. */
export const MAX_PIGGYBACK = 8;
const MAX_PIGGYBACK_BYTES = 1_400;

/** Shared by all messages that carry no updates. */
const NO_UPDATES: GossipUpdates = Object.freeze({
  items: Object.freeze([]) as unknown as GossipUpdates['items'],
});

/**
 * Takes up to `most` updates for an outgoing message. If `aboutRow` is given, the receiver's own state goes first. If
 * `isReachable` is false, the receiver may be down, so the updates do not count as transmitted.
 */
export function takeUpdates(
  node: Node,
  membership: Membership,
  most: number,
  aboutRow = -1,
  isReachable = aboutRow < 0,
): GossipUpdates {
  const { queue, table } = membership;
  if (queue.size === 0 && aboutRow < 0) return NO_UPDATES;
  const isPiggyback = most === MAX_PIGGYBACK;
  const ownCount = aboutRow < 0 ? 0 : 1;
  // Preallocate the list: when thousands of nodes start at once, these lists are most of the garbage.
  const items = new Array<Member>(Math.min(most, queue.size + ownCount));
  let sizeBytes = 0;
  if (ownCount === 1) {
    items[0] = memberAt(table, aboutRow, accuserOf(node, membership, aboutRow), false);
    sizeBytes = roughSizeBytes(items[0]);
  }
  let count = ownCount;
  for (let row = 0; count < items.length; count++) {
    const place = count - ownCount;
    const peer = queue.peerAt(place);
    const from = queue.fromAt(place);
    row = table.findBeside(peer, row);
    items[count] = memberAt(table, row, from === peer ? null : from, queue.isNewAt(place));
    if (isPiggyback) sizeBytes += roughSizeBytes(items[count]);
    if (sizeBytes > MAX_PIGGYBACK_BYTES && count > 0) break;
  }
  if (count < items.length) items.length = count;
  if (isReachable)
    queue.pass(count - ownCount, retransmitLimit(node.config.parameters.retransmitMult, table.liveCount));
  return { items };
}

/** Merges the updates in a message. From a non-member, it accepts only ALIVE updates and updates about this node. */
export function mergeUpdates(step: Step, membership: Membership, from: Peer, updates: GossipUpdates): void {
  const { items } = updates;
  if (items.length === 0) return;
  const { table } = membership;
  let i = table.skipHeard(items, 0);
  if (i === items.length) return;
  const row = table.find(from);
  const isMember = row >= 0 && table.isLiveAt(row);
  for (; i < items.length; i = table.skipHeard(items, i + 1)) {
    const update = items[i];
    if (isMember || update.peer === step.node.self || update.state === 0)
      mergeUpdate(step, membership, update, from);
    else countRefusal(step.node, REFUSAL_STRANGER);
  }
}

export function onGossip(step: Step, membership: Membership, envelope: Envelope<typeof GOSSIP>): void {
  const row = membership.table.find(envelope.from);
  if (row >= 0) membership.table.see(row, step.now.monoUs, envelope.originBoot);
  mergeUpdates(step, membership, envelope.from, envelope.body);
}

export function nextGossipUs(membership: Membership): number {
  return membership.nextGossipUs;
}

/** Sends queued updates to a few random members. */
export function onGossipAlarm(step: Step, membership: Membership): void {
  const { node, now } = step;
  if (now.monoUs < membership.nextGossipUs) return;
  const { gossipNodes, gossipUs } = node.config.parameters;
  for (const to of sampleMembers(node, gossipNodes)) {
    if (membership.queue.size === 0) break;
    const body = takeUpdates(node, membership, MAX_GOSSIP_UPDATES);
    send(step, GOSSIP, to, body);
  }
  const { table } = membership;
  // A leaving node does not count itself as live, but must still notify the others.
  const isAlone = table.liveCount === (table.isLiveAt(0) ? 1 : 0);
  membership.nextGossipUs = membership.queue.size > 0 && !isAlone ? now.monoUs + gossipUs : NEVER_US;
}
