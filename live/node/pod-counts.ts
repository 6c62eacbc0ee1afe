import type { Peer } from '../../core/kernel/peers.ts';
import { SECOND_US, type Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import { keysOf } from '../../core/pods/access/keys.ts';
import {
  holdersFor,
  isAlive,
  isIdle,
  mayHaveKey,
  mayHold,
  placesOf,
  type PlacementHost,
} from '../../core/pods/base/placement.ts';
import { DELETING } from '../../core/pods/base/request-state.ts';
import { isDamaged } from '../../core/pods/base/staging.ts';
import { bytesOf, replicaRuleOf, type PodEntry, type PodHost } from '../../core/pods/base/state.ts';
import { awaitedHosts } from '../../core/pods/metadata/absence.ts';
import { isDeletedOrExpired } from '../../core/pods/metadata/metadata.ts';
import { isRemovedHost } from '../../core/pods/metadata/removals.ts';
import { missingOf } from '../../core/pods/operations/confirmations.ts';
import { isAwaited } from '../../core/pods/replication/pulls.ts';

/** Hosts learn each other's checksums with their lease renewals, so a change this recent is not yet a difference. */
const SETTLE_US = 5 * SECOND_US;
/** A count is reused for this many times its own duration, which limits counting to 2 % of the CPU time. */
const REUSE_FACTOR = 50;

/** The counts that a node shares with its cluster and its users. */
export interface PodCounts {
  /** The number and total size of its replicas. */
  readonly held: number;
  readonly bytes: number;
  /** Under-replicated pods: a host is unavailable, or the policy allows too few hosts. */
  readonly short: number;
  /** The number of uncertified deletions that this host coordinates, and the hosts that have not confirmed them. */
  readonly deleting: number;
  readonly missing: readonly string[];
}

/** The further counts that only its owner sees. */
export interface ReplicaCounts extends PodCounts {
  /** Replicas with a damaged chunk, and replicas that lack a key which this host may have. */
  readonly damaged: number;
  readonly keyless: number;
  /** The damaged and keyless replicas that no live host is known to be able to repair. */
  readonly unrepairable: number;
  /** Pods of which this host still needs a replica, or a newer one. */
  readonly behind: number;
  /** Replicas that another live holder has not confirmed yet. */
  readonly unconfirmed: number;
  /** Intact replicas that no other live host is known to have with their keys, and those that no other host may have. */
  readonly sole: number;
  readonly confined: number;
}

/** A pod host's state after a long absence or a clock jump (R6.2-2). */
export interface PodAbsence {
  readonly isQuarantined: boolean;
  /** The names of the hosts whose metadata this host needs before its quarantine ends. */
  readonly waitingFor: readonly string[];
  /** The length of the clock jumps that retention ignores until they are confirmed; 0 if there are none. */
  readonly unconfirmedMs: number;
  /** The host's wall clock time. */
  readonly wallMs: number;
}

/** Returns null unless the node is a pod host. */
export function describeAbsence(node: Node, names: ReadonlyMap<string, string>): PodAbsence | null {
  const { pods } = node;
  if (pods === null) return null;
  const ids = pods.isQuarantined ? awaitedHosts(node, pods).map((peer) => node.pure.idOf(peer)) : [];
  return {
    isQuarantined: pods.isQuarantined,
    waitingFor: ids.map((id) => names.get(id) ?? id),
    unconfirmedMs: Math.ceil((pods.unconfirmedUs ?? 0) / 1_000),
    wallMs: Date.now(),
  };
}

type Tally = { -readonly [Name in Exclude<keyof ReplicaCounts, 'missing'>]: number };

const NO_PODS: ReplicaCounts = {
  held: 0,
  bytes: 0,
  short: 0,
  damaged: 0,
  keyless: 0,
  unrepairable: 0,
  behind: 0,
  unconfirmed: 0,
  sole: 0,
  confined: 0,
  deleting: 0,
  missing: [],
};

const recent = new WeakMap<PodHost, { readonly counts: ReplicaCounts; readonly untilMs: number }>();

/** Returns null unless the node is a pod host. */
export function countPods(node: Node, names: ReadonlyMap<string, string>, now: Now): PodCounts | null {
  const { held, bytes, short, deleting, missing } = countReplicas(node, names, now);
  return node.pods === null ? null : { held, bytes, short, deleting, missing };
}

/** Like `countReplicasNow`, but may return the previous result. It is a few seconds old on a host with many pods. */
export function countReplicas(node: Node, names: ReadonlyMap<string, string>, now: Now): ReplicaCounts {
  if (node.pods === null) return NO_PODS;
  const last = recent.get(node.pods);
  const startMs = performance.now();
  if (last !== undefined && startMs < last.untilMs) return last.counts;
  const counts = countReplicasNow(node, node.pods, names, now);
  recent.set(node.pods, { counts, untilMs: startMs + REUSE_FACTOR * (performance.now() - startMs) });
  return counts;
}

export function countReplicasNow(
  node: Node,
  pods: PodHost,
  names: ReadonlyMap<string, string>,
  now: Now,
): ReplicaCounts {
  const counts = { ...NO_PODS };
  const places = placesOf(node, pods.peerHosts, now).filter(
    ({ peer }) =>
      pods.peerHosts.get(peer)?.isQuarantined !== true && (peer === node.self || !isRemovedHost(node, peer)),
  );
  const live = new Set(places.map(({ peer }) => peer).filter((peer) => isResponsive(node, pods, now, peer)));
  const survey = { node, pods, now, places, live, counts };
  const deleting = new Set(pods.works.entries().flatMap(({ pod, what }) => (what === DELETING ? [pod] : [])));
  const missing = new Set<Peer>();
  for (const entry of pods.entries.values()) {
    if (entry.copy !== null) counts.held++;
    counts.bytes += bytesOf(entry.copy);
    if (!isDeletedOrExpired(entry, now)) countReplica(survey, entry);
    // Only the host that coordinates a deletion tracks its confirmations.
    if (entry.metadata.deletion === null || entry.isCertified) continue;
    const gone =
      entry.confirmed.length > 0 || deleting.has(entry.pod) ? missingOf(pods, entry, node.self) : [];
    if (gone.length > 0) counts.deleting++;
    for (const peer of gone) missing.add(peer);
  }
  const ids = [...missing].map((peer) => node.pure.idOf(peer));
  return { ...counts, missing: ids.map((id) => names.get(id) ?? id) };
}

/** Returns true for another pod host that is alive and has answered a lease request within the lease period. */
export function isResponsive(node: Node, { peerHosts }: PodHost, now: Now, peer: Peer): boolean {
  const receivedUs = peerHosts.get(peer)?.heardUs ?? 0;
  return receivedUs > 0 && now.monoUs - receivedUs < node.config.parameters.podLeaseUs && isAlive(node, peer);
}

interface Survey {
  readonly node: Node;
  readonly pods: PodHost;
  readonly now: Now;
  /** This host, and then the other hosts that are neither in quarantine nor removed. */
  readonly places: readonly PlacementHost[];
  readonly live: ReadonlySet<Peer>;
  readonly counts: Tally;
}

function countReplica({ node, pods, now, places, live, counts }: Survey, entry: PodEntry): void {
  const { copy, others } = entry;
  const { podCopies } = node.config.parameters;
  const rule = replicaRuleOf(entry);
  const eligible = rule === null ? [] : places.filter((place) => mayHold(rule, place));
  const peers = eligible.filter(({ peer }) => peer !== node.self && live.has(peer));
  // Ranking the hosts is the expensive part, and is needed only for a pod that differs somewhere.
  const isHolder = (host: Peer): boolean =>
    eligible.some(({ peer }) => peer === host) &&
    (eligible.length <= podCopies || holdersFor(node, pods, entry, now).some(({ peer }) => peer === host));
  const printAt = (peer: Peer): string => others.get(peer)?.print ?? '';
  const sources = [...others.keys()].filter((peer) => live.has(peer) && printAt(peer) !== '');
  const pull = pods.pulls.get(entry.pod);
  const isPulled = pull !== undefined && !isAwaited(pull.replica, now);
  if (copy === null) {
    // A pod that has all its replicas elsewhere is not this host's concern until it is offered.
    if (isPulled || (sources.length > 0 && sources.length < podCopies && isHolder(node.self)))
      counts.behind++;
    return;
  }

  const isSettled = hasSettled(copy, now);
  const hasReplica = (peer: Peer): boolean => hasConfirmed(entry, peer);
  const keys = keysOf(copy);
  const hasKeys = (held: readonly number[] = []): boolean => keys.every((key) => held.includes(key));
  const isIntact = !isDamaged(entry);
  const isKeyless = isSettled && pods.areKeysListed && mayHaveKey(places[0]) && !hasKeys(entry.keys);
  const hasKeysAt = (peer: Peer): boolean => live.has(peer) && hasKeys(others.get(peer)?.keys);
  if (!isIntact) counts.damaged++;
  if (isKeyless) counts.keyless++;
  if ((!isIntact && sources.length === 0) || (isKeyless && ![...others.keys()].some(hasKeysAt)))
    counts.unrepairable++;
  if (eligible.filter(({ peer }) => (peer === node.self ? isIntact : hasReplica(peer))).length < podCopies)
    counts.short++;

  const isMirror = ({ peer }: PlacementHost): boolean =>
    !isSettled || (hasReplica(peer) && (hasKeysAt(peer) || !hasKeys(entry.keys)));
  if (isIntact && !peers.some(isMirror)) {
    const mayMirror = (place: PlacementHost): boolean =>
      place.peer !== node.self && (keys.length === 0 || mayHaveKey(place));
    counts[eligible.some(mayMirror) ? 'sole' : 'confined']++;
  }
  if (!isSettled || !isIntact) return;
  // A host that has acknowledged this replica and still has another checksum has more than this one.
  if (isPulled || sources.some((peer) => printAt(peer) !== entry.print && hasReplica(peer))) counts.behind++;
  const lacking = peers.filter((place) => !hasReplica(place.peer) || (mayHaveKey(place) && !isMirror(place)));
  const isComplete = peers.length - lacking.length + 1 >= podCopies;
  if (!isComplete && lacking.some(({ peer }) => !isIdle(node, entry, now, peer) && isHolder(peer)))
    counts.unconfirmed++;
}

function hasSettled({ versions, receipts }: NonNullable<PodEntry['copy']>, now: Now): boolean {
  const isRecent = ({ wallUs }: { wallUs: number }): boolean => Math.abs(now.wallUs - wallUs) < SETTLE_US;
  return !versions.some(isRecent) && !receipts.some(isRecent);
}

function hasConfirmed({ others, print, revision }: PodEntry, peer: Peer): boolean {
  return (others.get(peer)?.print ?? '') === print || others.get(peer)?.revision === revision;
}

/**
 * Counts the pods with fewer live replicas than the admitted hosts could hold, and those that no live host may serve.
 * `admitted` describes the hosts by their signed documents, which is all that a restarted node knows of a dead host.
 */
export function countShortfall(
  node: Node,
  pods: PodHost,
  admitted: readonly PlacementHost[],
  now: Now,
): { lacking: number; unserved: number } {
  const live = placesOf(node, pods.peerHosts, now).filter(({ peer }) => isAlive(node, peer));
  const down = admitted.filter(({ peer }) => !isAlive(node, peer));
  const counts = { lacking: 0, unserved: 0 };
  for (const entry of pods.entries.values()) {
    const rule = isDeletedOrExpired(entry, now) ? null : replicaRuleOf(entry);
    if (rule === null) continue;
    const able = live.filter((place) => mayHold(rule, place));
    const absent = down.filter((place) => mayHold(rule, place)).length;
    if (!able.some((place) => !rule.isSealed || mayHaveKey(place))) {
      if (entry.copy !== null || absent > 0) counts.unserved++;
    } else if (entry.copy !== null && hasSettled(entry.copy, now)) {
      const held = able.filter(({ peer }) => peer === node.self || hasConfirmed(entry, peer)).length;
      if (held < Math.min(node.config.parameters.podCopies, able.length + absent)) counts.lacking++;
    }
  }
  return counts;
}
