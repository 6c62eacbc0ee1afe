import { NOBODY, type Peer } from '../kernel/peers.ts';
import type { Node } from './node.ts';
import type { Certificate } from '../schema/admission-documents.ts';
import { certificateOf, hasLeft } from './affiliation.ts';
import { hasType, type NodeType } from '../schema/manifest.ts';
import { bitOfType, isLiveState, LEFT } from './member.ts';
import { drawBelow, sampleSlice } from '../kernel/rng.ts';

/** Returns true if this node considers itself a member. */
export function isStarted(node: Node): boolean {
  if (certificateOf(node) === null || hasLeft(node)) return false;
  return node.config.detector === 'heartbeat' || node.membership !== null;
}

export function knownCertificate({ membership }: Node, peer: Peer): Certificate | null {
  const row = membership?.table.find(peer) ?? -1;
  return row < 0 || !membership!.table.isLiveAt(row) ? null : membership!.table.certificateAt(row);
}

/** Returns a member's address, or '' if it is unknown. */
export function addressOf({ membership }: Node, peer: Peer): string {
  const row = membership?.table.find(peer) ?? -1;
  return row < 0 ? '' : membership!.table.addressAt(row);
}

const NO_PEERS: readonly Peer[] = [];

export function indexNodesOf(node: Node): readonly Peer[] {
  if (node.config.detector === 'heartbeat') return node.config.indexNodes;
  return node.membership === null ? NO_PEERS : node.membership.indexNodes;
}

/** Returns true if a peer is an index node of the cluster, even if it is suspect or was recently declared dead. */
export function isIndexNode(node: Node, peer: Peer): boolean {
  if (node.config.detector === 'heartbeat') return node.config.indexNodes.includes(peer);
  return hasMemberType(node, peer, 'index');
}

/** Returns true if a peer is a known member of this type, whether alive or dead. */
export function hasMemberType(node: Node, peer: Peer, type: NodeType): boolean {
  const row = node.membership?.table.find(peer) ?? -1;
  return row >= 0 && (node.membership!.table.typesAt(row) & bitOfType(type)) !== 0;
}

/** Returns a peer's state (see MEMBER_STATES), or null if the peer is unknown or the detector is `heartbeat`. */
export function memberStateOf(node: Node, peer: Peer): number | null {
  const row = node.membership?.table.find(peer) ?? -1;
  return row < 0 ? null : node.membership!.table.stateAt(row);
}

/** Returns true if a peer is unknown or has left. It is always false with the `heartbeat` detector. */
export function isNonMember(node: Node, peer: Peer): boolean {
  if (node.membership === null) return false;
  const state = memberStateOf(node, peer);
  return state === null || state === LEFT;
}

/** Returns true if another node has signed its departure, and has not been seen as a member since. */
export function hasDeparted(node: Node, peer: Peer): boolean {
  if (peer === node.self || node.config.departed?.includes(peer) !== true) return false;
  return (memberStateOf(node, peer) ?? LEFT) === LEFT;
}

/** Returns the live members of a type, sorted by rank. The list is empty with the `heartbeat` detector. */
export function liveMembersOf(node: Node, type: NodeType): Peer[] {
  return membersOf(node, type).filter((peer) => isLiveState(memberStateOf(node, peer)!));
}

/** Like `liveMembersOf`, but includes dead and departed members that are still in the table. */
export function membersOf(node: Node, type: NodeType): Peer[] {
  const { membership } = node;
  const peers: Peer[] = [];
  if (membership === null) return peers;
  const { table } = membership;
  const bit = bitOfType(type);
  for (let row = 0; row < table.count; row++)
    if ((table.typesAt(row) & bit) !== 0) peers.push(table.peerAt(row));
  return peers.sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
}

/** Samples up to `count` live members other than this node and `except`. The `heartbeat` detector samples index nodes. */
export function sampleMembers(node: Node, count: number, except: Peer = NOBODY): readonly Peer[] {
  if (node.membership === null) {
    const known = indexNodesOf(node).filter((peer) => peer !== node.self && peer !== except);
    return sampleSlice(node.random, known, count);
  }
  const { table } = node.membership;
  const drawn: Peer[] = [];
  const others = table.count - 1;
  let place = 0;
  const take = (): void => {
    const row = 1 + place;
    const peer = table.peerAt(row);
    if (peer !== except && table.isLiveAt(row) && !drawn.includes(peer)) drawn.push(peer);
  };
  for (let tries = 0; tries < 3 * count + 3 && drawn.length < count && others > 0; tries++) {
    place = drawBelow(node.random, others);
    take();
  }
  // Sampling can miss live members when few remain, which is when they matter most, so finish with a scan.
  for (let i = 0; i < others && drawn.length < count; i++) {
    place = (place + 1) % others;
    take();
  }
  return drawn;
}

/** Samples the index nodes that receive an announcement and forward it (R5.2-3). An index node also includes itself. */
export function announcementTargets(node: Node, indexNodes: readonly Peer[]): Peer[] {
  const others = indexNodes.filter((index) => index !== node.self);
  const drawn = [...sampleSlice(node.random, others, node.config.parameters.announceTo)];
  return !hasType(node.config.manifest, 'index') || others.length === indexNodes.length
    ? drawn
    : [node.self, ...drawn];
}
