/** Predicts how the removal of nodes would affect the majorities and the pods. It needs no answer from those nodes. */
import { apiKeysIn } from '../../core/economy/api-keys/key-status.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { isGoneHost, mayFormMajority } from '../../core/majority/counting.ts';
import { hostsIn } from '../../core/majority/host-set.ts';
import type { Majority } from '../../core/majority/state.ts';
import { mayHold, placesOf, type PlacementHost } from '../../core/pods/base/placement.ts';
import { replicaRuleOf } from '../../core/pods/base/state.ts';
import { isDeletedOrExpired } from '../../core/pods/metadata/metadata.ts';
import type { LiveNode } from './live-node.ts';
import { listPodsAtRisk } from './pods-at-risk.ts';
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
  /** The ids of the pods that may be lost, as far as this node knows. Null unless it is a pod host. */
  readonly pods: readonly string[] | null;
}

/** `pending` are the nodes that other open proposals would remove. */
export function predictRemoval(
  live: LiveNode,
  removed: readonly Peer[],
  pending: readonly Peer[] = [],
): RemovalEffects {
  const { node } = live.driver;
  const gone = [...removed, ...pending];
  const places = listPlaces(live);
  const leaving = places.filter(({ peer }) => removed.includes(peer));
  const staying = places.filter(({ peer }) => !gone.includes(peer));
  const regions = new Set(leaving.map(({ region }) => region));
  for (const { region } of staying) regions.delete(region);
  return {
    majorities: [
      ...predictMajority(live, 'key hosts', apiKeysIn(node)?.majority, gone),
      ...predictMajority(live, 'pod hosts', node.pods?.majority, gone),
    ],
    regions: [...regions],
    pods: node.pods && listPodsAtRisk(node, node.pods, { leaving, staying }, live.driver.readClocks()),
  };
}

/** Returns the ids of the stopped pod hosts whose removal may lose pods. */
export function listIrreplaceableHosts(live: LiveNode): string[] {
  const hosts = rosterOf(live).filter(({ types }) => types.includes('pod-host'));
  const down = hosts.filter(({ state }) => state === 'dead');
  const peers = down.map(({ peer }) => peer);
  return down
    .filter(({ peer }) => down.length === hosts.length || predictRemoval(live, [peer], peers).pods?.length)
    .map(({ id }) => id);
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
  if (!mayFormMajority(node, majority, staying, removed)) return [{ hosts, awaited: [] }];
  const down = rosterOf(live).filter((one) => staying.includes(one.peer) && one.state === 'dead');
  const running = staying.filter((host) => down.every(({ peer }) => peer !== host));
  return mayFormMajority(node, majority, running, removed)
    ? []
    : [{ hosts, awaited: down.map(({ name }) => name) }];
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
