/** Classifies the keys that connect to the peer listener, and decides which messages each class may send. */
import { isPartnerBridge } from '../../core/economy/settlement/parties.ts';
import { settlement } from '../../core/economy/settlement/settlement.ts';
import { GOVERNANCE_PAGE, GOVERNANCE_QUERY, isLogOffer } from '../../core/governance/catch-up.ts';
import { LEFT } from '../../core/membership/member.ts';
import { memberStateOf } from '../../core/membership/members.ts';
import type { Ids, Peer } from '../../core/kernel/peers.ts';
import type { Node } from '../../core/node/node-state.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { sessionWith } from '../../core/peering/sessions.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { LiveIds } from '../base/identity.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { findTester } from '../../core/membership/testers.ts';
import { isForTester } from '../../core/trust/tester-certificate.ts';

/**
 * A `bridge` belongs to a peered cluster, and a `tester` to `conform`. A `former-bridge` belongs to a cluster whose
 * peering has ended, and may only settle accounts. A node that has left, expired or been removed is a `stranger`.
 */
export type PeerClass = 'member' | 'bridge' | 'former-bridge' | 'tester' | 'stranger';

/** The transport's view of the core's current members and peered bridges. */
export interface KnownPeers {
  readonly standingOf: (id: string) => PeerClass;
  /** Returns the ids of the other members. */
  readonly members: () => readonly string[];
}

export function knownPeersOf(node: Node, ids: LiveIds): KnownPeers {
  return { standingOf: (id) => standingOf(node, ids.find(id)), members: () => memberIdsOf(node, ids) };
}

function standingOf(node: Node, peer: Peer | null): PeerClass {
  if (peer === null) return 'stranger';
  if ((memberStateOf(node, peer) ?? LEFT) !== LEFT) return 'member';
  if (findTester(node, peer) !== undefined) return 'tester';
  if (node.bridge === null) return 'stranger';
  if (sessionWith(node.bridge.sessions, peer) !== null) return 'bridge';
  return isPartnerBridge(node, peer) ? 'former-bridge' : 'stranger';
}

/** Returns true for a member, a contact through which this node joins, or a peered bridge, even before it has replied. */
export function isKnownNode(node: Node, peer: Peer | null): boolean {
  if (peer === null) return false;
  if (standingOf(node, peer) === 'member') return true;
  const sessions = node.bridge?.sessions.sessions ?? [];
  return [node.config.seeds, node.known, sessions].some((list) => list.some((one) => one.peer === peer));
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

/** Returns true for a welcome: a message that is sent only to admitted or peered nodes. */
export function isWelcome({ kind, body }: Envelope): boolean {
  if (kind === GOVERNANCE_PAGE) return isLogOffer(body);
  return kind === kinds.JOINED ? !isForTester(body.certificate) : kind === kinds.PEERING;
}

const SETTLEMENT_KINDS: readonly number[] = settlement.messages!.map(({ kind }) => kind);

/** Returns true if a peer may send this kind. A newly welcomed peer may read the decision log, to verify the welcome. */
export function maySend(standing: PeerClass, kind: number, isWelcomed: boolean): boolean {
  if (standing === 'member') return true;
  // The core applies stricter limits. This one also holds for a message that is still queued when the tester leaves.
  if (standing === 'tester') return KINDS[kind]!.tester !== undefined;
  // A gateway's core accepts user requests from any key, so bridges must not be able to send them on this port.
  if (standing === 'bridge') return !KINDS[kind]!.isOfUsers;
  if (standing === 'former-bridge' && SETTLEMENT_KINDS.includes(kind)) return true;
  return KINDS[kind]!.allowsStrangers || (isWelcomed && kind === GOVERNANCE_QUERY);
}
