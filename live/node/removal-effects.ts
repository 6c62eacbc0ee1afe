/** Predicts how the removal of nodes would affect the majorities and the pods. It needs no answer from those nodes. */
import { apiKeysIn } from '../../core/economy/api-keys/key-status.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { isGoneHost, mayFormMajority } from '../../core/majority/counting.ts';
import { hostsIn } from '../../core/majority/host-set.ts';
import type { Majority } from '../../core/majority/state.ts';
import { holdersFor, mayHold, placesOf, type PlacementHost } from '../../core/pods/base/placement.ts';
import { replicaRuleOf } from '../../core/pods/base/state.ts';
import { isDeletedOrExpired } from '../../core/pods/metadata/metadata.ts';
import { allowsStorage } from '../../core/schema/location-policy.ts';
import type { LiveNode } from './live-node.ts';
import { listAdmittedHosts, rosterOf } from './roster.ts';

export interface LostMajority {
  readonly hosts: 'pod hosts' | 'key hosts';
  /** The stopped hosts whose start would restore the majority. Empty if only a reset can. */
  readonly awaited: readonly string[];
}

export interface RemovalEffects {
  readonly majorities: readonly LostMajority[];
  /** The regions that would lose their last pod host. */
  readonly regions: readonly string[];
  /** The number of pods that only the removed nodes should store. Only a pod host can count them. */
  readonly pods: number;
}

export function predictRemoval(live: LiveNode, removed: readonly Peer[]): RemovalEffects {
  const { node } = live.driver;
  const places = listPlaces(live);
  const leaving = places.filter(({ peer }) => removed.includes(peer));
  const staying = places.filter(({ peer }) => !removed.includes(peer));
  const regions = new Set(leaving.map(({ region }) => region));
  for (const { region } of staying) regions.delete(region);
  return {
    majorities: [
      ...predictMajority(live, 'key hosts', apiKeysIn(node)?.majority, removed),
      ...predictMajority(live, 'pod hosts', node.pods?.majority, removed),
    ],
    regions: [...regions],
    pods: countLostPods(live, leaving, staying),
  };
}

function predictMajority(
  live: LiveNode,
  hosts: LostMajority['hosts'],
  majority: Majority | undefined,
  removed: readonly Peer[],
): LostMajority[] {
  const { node } = live.driver;
  if (majority === undefined) return [];
  const present = hostsIn(majority.current.set).filter((host) => !isGoneHost(node, majority, host));
  const staying = present.filter((host) => !removed.includes(host));
  if (staying.length === present.length) return [];
  if (!mayFormMajority(node, majority, staying)) return [{ hosts, awaited: [] }];
  const down = rosterOf(live).filter((one) => staying.includes(one.peer) && one.state === 'dead');
  const running = staying.filter((host) => down.every(({ peer }) => peer !== host));
  return mayFormMajority(node, majority, running) ? [] : [{ hosts, awaited: down.map(({ name }) => name) }];
}

/** Lists the pod hosts as they have reported themselves, and again as admitted, because a stopped host reports nothing. */
function listPlaces(live: LiveNode): PlacementHost[] {
  const { node } = live.driver;
  const admitted = listAdmittedHosts(live);
  const reported = node.pods === null ? [] : placesOf(node, node.pods.peerHosts, live.driver.readClocks());
  return [...reported, ...admitted].filter(
    ({ peer, region }) => region !== '' && admitted.some((one) => one.peer === peer),
  );
}

/** Every pod host knows every pod's policy, so it can tell where the replicas belong. */
function countLostPods(
  { driver }: LiveNode,
  leaving: readonly PlacementHost[],
  staying: readonly PlacementHost[],
): number {
  const { node } = driver;
  const { pods } = node;
  if (pods === null) return 0;
  const now = driver.readClocks();
  const isLeaving = (host: Peer): boolean => leaving.some(({ peer }) => peer === host);
  let count = 0;
  for (const entry of pods.entries.values()) {
    const rule = isDeletedOrExpired(entry, now) ? null : replicaRuleOf(entry);
    if (rule === null || (entry.copy !== null && !isLeaving(node.self))) continue;
    // Trust levels are ignored here, because a demoted host may still have the last replica.
    if (!leaving.some(({ region }) => allowsStorage(rule, region))) continue;
    const holders = holdersFor(node, pods, entry, now);
    const hasOtherHolder = holders.length === 0 || holders.some(({ peer }) => !isLeaving(peer));
    if (!hasOtherHolder || !staying.some((place) => mayHold(rule, place))) count++;
  }
  return count;
}

/** Counts the pods that no pod host may store. Returns 0 while a host's region is unknown. */
export function countPodsWithoutHost(live: LiveNode): number {
  const { pods } = live.driver.node;
  if (pods === null) return 0;
  const places = listPlaces(live);
  if (!listAdmittedHosts(live).every((host) => places.some(({ peer }) => peer === host.peer))) return 0;
  const now = live.driver.readClocks();
  let count = 0;
  for (const entry of pods.entries.values()) {
    const rule = entry.copy !== null || isDeletedOrExpired(entry, now) ? null : replicaRuleOf(entry);
    if (rule !== null && !places.some((place) => mayHold(rule, place))) count++;
  }
  return count;
}
