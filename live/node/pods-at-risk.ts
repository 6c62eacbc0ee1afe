/**
 * Lists the pods that a removal of hosts may lose (R8.2-13), from one pod host's point of view. Every host fetches the
 * others' inventories, so it knows their replicas as of their last contact, and needs no answer from a removed host.
 */
import type { Peer } from '../../core/kernel/peers.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import { keysOf } from '../../core/pods/access/keys.ts';
import { mayHold, type PlacementHost } from '../../core/pods/base/placement.ts';
import { isDamaged } from '../../core/pods/base/staging.ts';
import { replicaRuleOf, type PodEntry, type PodHost } from '../../core/pods/base/state.ts';
import { isDeletedOrExpired } from '../../core/pods/metadata/metadata.ts';
import { allowsStorage, type PlaceRule } from '../../core/schema/location-policy.ts';

export interface Removal {
  readonly leaving: readonly PlacementHost[];
  readonly staying: readonly PlacementHost[];
}

interface Replica {
  readonly place: PlacementHost;
  /** The replica's checksum. Null if the host's inventory is unknown, so that it may have any version or none. */
  readonly print: string | null;
  readonly keys: readonly number[];
}

interface Survey {
  readonly node: Node;
  readonly pods: PodHost;
  readonly now: Now;
  readonly entry: PodEntry;
  readonly rule: PlaceRule;
}

export function listPodsAtRisk(node: Node, pods: PodHost, removal: Removal, now: Now): string[] {
  const atRisk: string[] = [];
  for (const entry of pods.entries.values()) {
    const rule = isDeletedOrExpired(entry, now) ? null : replicaRuleOf(entry);
    if (rule !== null && isAtRisk({ node, pods, now, entry, rule }, removal)) atRisk.push(entry.pod);
  }
  return atRisk;
}

function isAtRisk(survey: Survey, { leaving, staying }: Removal): boolean {
  const lost = leaving.flatMap((place) => findReplica(survey, place) ?? []);
  if (lost.length === 0) return false;
  // A replica in a forbidden region will be erased.
  const allowed = staying.filter(({ region }) => allowsStorage(survey.rule, region));
  const kept = allowed
    .flatMap((place) => findReplica(survey, place) ?? [])
    .filter(({ print }) => print !== null);
  // Checksums have no order, so a leaving host lets the staying ones judge whether their replicas are current.
  if (leaving.some(({ peer }) => peer === survey.node.self))
    return kept.length === 0 && !allowed.some(({ peer }) => hasAcknowledged(survey.entry, peer));
  return lost.some((replica) => !isReplaced(survey, replica, kept));
}

/** An acknowledgement arrives sooner than the inventory that lists the replica. */
function hasAcknowledged({ copy, others, revision }: PodEntry, host: Peer): boolean {
  return copy !== null && revision > 0 && others.get(host)?.revision === revision;
}

/** Returns null if the host is known to have no usable replica. */
function findReplica({ node, pods, entry, rule }: Survey, place: PlacementHost): Replica | null {
  const { peer, region } = place;
  if (peer === node.self)
    return entry.copy === null || isDamaged(entry) ? null : { place, print: entry.print, keys: entry.keys };
  const { print = '', keys = [] } = entry.others.get(peer) ?? {};
  if (print !== '') return { place, print, keys };
  // Trust levels are ignored here, because a demoted host may still have the last replica.
  return knowsInventory(pods, peer) || !allowsStorage(rule, region) ? null : { place, print: null, keys: [] };
}

function knowsInventory({ peerHosts }: PodHost, host: Peer): boolean {
  const { inventorySeq = null, inventorySeen = 0 } = peerHosts.get(host) ?? {};
  return inventorySeq !== null && inventorySeen >= inventorySeq;
}

/** Returns true if the staying hosts have a replica that is no older than this one, and its keys. */
function isReplaced(survey: Survey, replica: Replica, kept: readonly Replica[]): boolean {
  const { node, entry } = survey;
  const keys = entry.copy === null ? replica.keys : keysOf(entry.copy);
  if (!keys.every((key) => kept.some((one) => one.keys.includes(key)))) return false;
  return kept.some(({ place, print }) =>
    place.peer === node.self ? !isBehind(survey, replica) : replica.print === null || print === replica.print,
  );
}

/** Returns true if the other host's replica differs, and no change on this host explains that. */
function isBehind({ node, pods, now, entry, rule }: Survey, { place, print }: Replica): boolean {
  if (print === null || print === entry.print || !mayHold(rule, place)) return false;
  const { versions, receipts } = entry.copy!;
  const changedWallUs = Math.max(...[...versions, ...receipts].map(({ wallUs }) => wallUs));
  const heardWallUs = now.wallUs - (now.monoUs - (pods.peerHosts.get(place.peer)?.heardUs ?? 0));
  return changedWallUs + node.config.parameters.podLeaseUs < heardWallUs;
}
