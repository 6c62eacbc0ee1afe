/** Classifies the keys that connect to the peer listener, and lists the messages that each class may send. */
import { GOVERNANCE_PAGE, GOVERNANCE_QUERY } from '../../core/governance/governance.ts';
import { LEFT } from '../../core/membership/member.ts';
import { memberStateOf } from '../../core/membership/members.ts';
import type { Ids, Peer } from '../../core/kernel/peers.ts';
import type { Node } from '../../core/node/node-state.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { sessionWith } from '../../core/peering/sessions.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { LiveIds } from '../base/identity.ts';

/** A `bridge` belongs to a peered cluster. A node that has left, expired or been removed is a `stranger`. */
export type Standing = 'member' | 'bridge' | 'stranger';

/**
 * The messages that an unknown key may send. It needs them to apply, or to show a certificate or a peering that this
 * node has not seen yet, e.g. after a restart. The core verifies their signed documents.
 */
const STRANGER_KINDS: ReadonlySet<number> = new Set([
  ...[kinds.JOIN, kinds.JOINED, kinds.PENDING, kinds.REFUSED],
  ...[kinds.PING, kinds.ACK, kinds.GOSSIP, kinds.FIND_MEMBERS, kinds.MEMBERS],
  ...[kinds.CLUSTER_NEWS, kinds.PEERING, kinds.SESSION, GOVERNANCE_PAGE],
]);

/** The transport's view of the core's current members and peered bridges. */
export interface KnownPeers {
  readonly standingOf: (id: string) => Standing;
  /** Returns the ids of the other members. */
  readonly members: () => readonly string[];
}

export function knownPeersOf(node: Node, ids: LiveIds): KnownPeers {
  return { standingOf: (id) => standingOf(node, ids.find(id)), members: () => memberIdsOf(node, ids) };
}

function standingOf(node: Node, peer: Peer | null): Standing {
  if (peer === null) return 'stranger';
  if ((memberStateOf(node, peer) ?? LEFT) !== LEFT) return 'member';
  return node.bridge !== null && sessionWith(node.bridge.sessions, peer) !== null ? 'bridge' : 'stranger';
}

/** Returns the ids of the other members, alive or not. */
function memberIdsOf({ membership }: Node, ids: Ids): string[] {
  const found: string[] = [];
  if (membership === null) return found;
  const { table } = membership;
  for (let row = 1; row < table.count; row++)
    if (table.stateAt(row) !== LEFT) found.push(ids.idOf(table.peerAt(row)));
  return found;
}

/** Returns true if this node sends the kind only to a node that its operators have admitted or peered with. */
export function isWelcome(kind: number): boolean {
  return kind === kinds.JOINED || kind === kinds.PEERING;
}

/**
 * Returns true if a peer may send this kind on the peer listener.
 * @param isWelcomed true if this node has just sent it a welcome, which it may need the decision log to verify
 */
export function maySend(standing: Standing, kind: number, isWelcomed: boolean): boolean {
  if (standing === 'member') return true;
  // A gateway takes a user's request from any key, so only the user listener may let one in from outside the cluster.
  if (standing === 'bridge') return !KINDS[kind]!.isOfUsers;
  return STRANGER_KINDS.has(kind) || (isWelcomed && kind === GOVERNANCE_QUERY);
}
