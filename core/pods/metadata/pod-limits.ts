/**
 * The limits on the number of pods. Every host keeps every pod's policy or tombstone in memory, so they apply to the
 * whole cluster. Tombstones are never evicted, because a returning host could then revive their pods.
 *
 * A limit only refuses an owner's request for a pod that the host does not know. Deleting a known pod adds no record, and
 * refusing another host's record would cost this host its lease. Hosts that accept pods at the same time, or on both
 * sides of a network partition, can therefore exceed a limit together.
 */
import type { Peer } from '../../kernel/peers.ts';
import { DEFAULT_PARAMETERS, EARLIER_MAX_PODS } from '../../schema/parameters.ts';
import type { PodHost } from '../base/state.ts';
import type { Node, Quota } from '../node.ts';
import { isUpgraded, possiblyEarlierHosts } from './releases.ts';

export interface PodLimit extends Quota {
  /** `both` is the counting of releases up to 0.5.0. */
  readonly counts: 'living' | 'deleted' | 'both';
  readonly used: number;
}

/** Returns the limits in force on this host. */
export function podLimitsOf(node: Node, pods: PodHost): PodLimit[] {
  const { maxPods, maxTombstones } = node.config.parameters;
  const { entries, tombstones, recordsByOwner, tombstonesByOwner } = pods;
  const recordsOf = (owner: Peer): number => recordsByOwner.get(owner) ?? 0;
  const deletedBy = (owner: Peer): number => tombstonesByOwner.get(owner) ?? 0;
  const livingOf = (owner: Peer): number => recordsOf(owner) - deletedBy(owner);
  if (hostsAwaitingUpgrade(node, pods).length > 0)
    return [{ counts: 'both', most: earlierLimitOf(node), used: entries.size, usedBy: recordsOf }];
  return [
    { counts: 'deleted', most: Math.max(maxTombstones, maxPods), used: tombstones, usedBy: deletedBy },
    { counts: 'living', most: maxPods, used: entries.size - tombstones, usedBy: livingOf },
  ];
}

/**
 * Returns the hosts for whose sake the limit of release 0.5.0 applies. A host of unknown release is among them only while
 * it could still store every record. Otherwise each new host would stop a large cluster until it had answered.
 */
export function hostsAwaitingUpgrade(node: Node, pods: PodHost): Peer[] {
  const hosts = possiblyEarlierHosts(node, pods);
  if (pods.entries.size <= earlierLimitOf(node)) return hosts;
  return hosts.filter((host) => isUpgraded(pods, host) === false);
}

/** A value that the operators chose is the same in every release. Only the default differs. */
function earlierLimitOf({ config }: Node): number {
  const { maxPods } = config.parameters;
  return maxPods === DEFAULT_PARAMETERS.maxPods ? EARLIER_MAX_PODS : maxPods;
}
