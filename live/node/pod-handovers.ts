/** Describes the handovers of a host that is leaving, has been demoted or is excluded by a policy (R6.1-9). */
import type { Peer } from '../../core/kernel/peers.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import { mayHold, ownPlace } from '../../core/pods/base/placement.ts';
import { replicaRuleOf, type PodEntry } from '../../core/pods/base/state.ts';
import { isDeletedOrExpired } from '../../core/pods/metadata/metadata.ts';
import {
  copiesToLeave,
  eligibleHeirs,
  findObstacles,
  listHeirs,
  type Heir,
} from '../../core/pods/replication/heirs.ts';
import { allowsStorage } from '../../core/schema/location-policy.ts';

export interface PodHandovers {
  /** The replicas that this host must give up but still has, and how many of them are in a forbidden region. */
  readonly waiting: number;
  readonly forbidden: number;
  /** The waiting replicas for which no other host is eligible. */
  readonly heirless: number;
  /** The names of the awaited hosts that are unreachable or in quarantine, and of those that do not accept the replicas. */
  readonly unavailable: readonly string[];
  readonly refusing: readonly string[];
  /** The pods that this host has handed over since it started, and that can have only one replica. */
  readonly single: number;
}

/** Returns null unless the node is a pod host. */
export function describeHandovers(
  node: Node,
  names: ReadonlyMap<string, string>,
  now: Now,
): PodHandovers | null {
  const { pods, pure } = node;
  if (pods === null) return null;
  const own = ownPlace(node, now);
  const heirs = listHeirs(node, pods, now);
  const counts = { waiting: 0, forbidden: 0, heirless: 0, single: 0 };
  const unavailable = new Set<Peer>();
  const refusing = new Set<Peer>();
  for (const entry of pods.entries.values()) {
    const wasHeld = entry.revision > 0 && !isDeletedOrExpired(entry, now);
    const rule = wasHeld ? replicaRuleOf(entry) : null;
    if (rule === null || mayHold(rule, own)) continue;
    const isAllowed = allowsStorage(rule, own.region);
    if (entry.copy === null) {
      if (isAllowed && hasSingleReplica(node, heirs, entry)) counts.single++;
      continue;
    }
    counts.waiting++;
    if (!isAllowed) counts.forbidden++;
    if (eligibleHeirs(heirs, entry, rule.needsKey === true).length === 0) counts.heirless++;
    const obstacles = findObstacles(node, heirs, entry, now);
    for (const peer of obstacles.unavailable) unavailable.add(peer);
    for (const peer of obstacles.refusing) refusing.add(peer);
  }
  const nameOf = (peer: Peer): string => names.get(pure.idOf(peer)) ?? pure.idOf(peer).slice(0, 12);
  return { ...counts, unavailable: [...unavailable].map(nameOf), refusing: [...refusing].map(nameOf) };
}

/** This host no longer has the replica, so only the other hosts' reports show whether it is encrypted. */
function hasSingleReplica(node: Node, heirs: readonly Heir[], entry: PodEntry): boolean {
  const holders = [...entry.others.values()].filter(({ print, verified }) => print !== '' || verified > 0);
  const needsKey = replicaRuleOf(entry)!.isSealed || (holders.length === 1 && holders[0].keys.length > 0);
  return copiesToLeave(node, eligibleHeirs(heirs, entry, needsKey)) === 1;
}
