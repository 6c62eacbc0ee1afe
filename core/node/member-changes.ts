import type { Peer } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { onGatewaysChanged } from './feature-steps.ts';
import type { Node, Step } from './node-state.ts';
import { startExchange } from '../directory/anti-entropy.ts';
import { bitOfType, isLiveState } from '../membership/member.ts';
import { announceTo } from '../membership/announcing.ts';
import { dropMember } from '../directory/registry.ts';
import { noteAbsentHost } from '../pods/metadata/lease.ts';
import { witnessPodHost } from '../pods/client/witness.ts';
import { indexNodesOf } from '../membership/members.ts';

/** Handles a member's state change: announces this node to new index nodes, records pod hosts, updates the directory. */
export function onMemberChanged(
  step: Step,
  peer: Peer,
  types: number,
  /** Null for a new member. */
  before: number | null,
  state: number,
): void {
  const isNew = before === null || !isLiveState(before);
  if (isNew && isLiveState(state) && (types & bitOfType('index')) !== 0) meetIndexNode(step, peer);
  if (isLiveState(state) && (types & bitOfType('pod-host')) !== 0) witnessPodHost(step, peer);
  if (isNew === isLiveState(state) && (types & bitOfType('gateway')) !== 0) onGatewaysChanged(step);
  if (step.node.index !== null && !isLiveState(state)) dropMember(step, step.node.index, peer);
}

export function onAbsent(node: Node, peer: Peer, types: number): void {
  if (node.pods !== null && (types & bitOfType('pod-host')) !== 0) noteAbsentHost(node.pods, peer);
}

/** Announces this node to the first few index nodes (R5.2-3). The others ask for its manifest when they get a heartbeat. */
function meetIndexNode(step: Step, peer: Peer): void {
  const { node, now } = step;
  const others = indexNodesOf(node).filter((one) => one !== node.self).length;
  if (peer === node.self || others <= node.config.parameters.announceTo) announceTo(step, peer);
  // Start anti-entropy as soon as there is a second index node.
  if (node.index !== null && peer !== node.self && node.index.nextExchangeUs === NEVER_US)
    startExchange(node, node.index, now);
}
