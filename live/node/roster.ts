/** Lists a cluster's nodes from their admissions, because the gossip table forgets a dead node after `forgetUs`. */
import type { Peer } from '../../core/kernel/peers.ts';
import { bitOfType, LEFT, MEMBER_STATES } from '../../core/membership/member.ts';
import { memberStateOf } from '../../core/membership/members.ts';
import type { PlacementHost } from '../../core/pods/base/placement.ts';
import { NODE_TYPES, type NodeType } from '../../core/schema/manifest.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import type { LiveNode } from './live-node.ts';

export interface RosterEntry {
  readonly peer: Peer;
  readonly id: string;
  readonly name: string;
  readonly types: NodeType[];
  readonly address: string;
  /** `dead` includes an admitted node that is not in the gossip table. */
  readonly state: (typeof MEMBER_STATES)[number];
  readonly hasExpired: boolean;
  /** The smoothed round trip of the failure detector's probes, or 0 if unknown. */
  readonly rttUs: number;
}

/** Returns this node, and then all others that have neither left nor been removed. */
export function rosterOf({ driver: { node }, board, departed, ids, names }: LiveNode): RosterEntry[] {
  const entries = new Map<Peer, RosterEntry>();
  const add = (peer: Peer, roles: readonly string[], address: string, more: Partial<RosterEntry>): void => {
    const id = ids.idOf(peer);
    const name = names.get(id) ?? id.slice(0, 12);
    const types = NODE_TYPES.filter((type) => roles.includes(type));
    entries.set(peer, {
      peer,
      id,
      name,
      types,
      address,
      state: 'dead',
      hasExpired: false,
      rttUs: 0,
      ...more,
    });
  };
  add(node.self, node.config.manifest.types, node.config.address, { state: 'alive' });
  const table = node.membership?.table;
  for (let row = 1; table !== undefined && row < table.count; row++) {
    const peer = table.peerAt(row);
    const state = MEMBER_STATES[table.stateAt(row)]!;
    const hasLeft = state === 'left' || (state === 'dead' && departed.has(peer));
    if (hasLeft || isRemoved(node.config.genesis, peer)) continue;
    const roles = NODE_TYPES.filter((type) => (table.typesAt(row) & bitOfType(type)) !== 0);
    add(peer, roles, table.addressAt(row), { state, rttUs: table.rttUsAt(row) });
  }
  for (const { grant, card } of board?.members ?? []) {
    const hasExpired = grant.certificate.untilWallUs <= Date.now() * 1_000;
    // The gossip table can learn of a departure before the board does.
    if (entries.has(grant.subject) || (!hasExpired && memberStateOf(node, grant.subject) === LEFT)) continue;
    add(grant.subject, card?.roles ?? [], card?.address ?? '', { hasExpired });
  }
  return [...entries.values()];
}

/** Describes the pod hosts by their signed documents. */
export function listAdmittedHosts(live: LiveNode): PlacementHost[] {
  return rosterOf(live)
    .filter(({ types }) => types.includes('pod-host'))
    .map(({ peer }) => ({
      peer,
      region: live.board?.cards.get(peer)?.region ?? '',
      level: grantedLevelOf(live, peer),
      seals: true,
      isLeaving: false,
    }));
}

/** Returns the trust level that a node was last given, even if it has lapsed. */
export function grantedLevelOf({ board, driver }: LiveNode, peer: number): number {
  const ruled = driver.node.config.ruled?.get(peer);
  const granted = Math.max(board?.grants.get(peer)?.trust ?? 0, ruled?.grant?.level ?? 0);
  return Math.min(granted, ruled?.ceiling ?? granted);
}

/** Returns the seeds and former contacts of a node that has no other live member, e.g. just after a restart. */
export function listAwaitedMembers({
  driver: { node },
  departed,
}: LiveNode): { peer: Peer; address: string }[] {
  if ((node.membership?.table.liveCount ?? 1) > 1) return [];
  return [...node.config.seeds, ...node.known].flatMap(({ peer, address }) =>
    peer === null || peer === node.self || isRemoved(node.config.genesis, peer) || departed.has(peer)
      ? []
      : { peer, address },
  );
}
