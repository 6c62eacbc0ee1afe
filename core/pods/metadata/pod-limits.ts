/**
 * The limits on the number of pods. Every host keeps every pod's policy or tombstone in memory, so they apply to the
 * whole cluster. Tombstones are never evicted, because a returning host could then revive their pods.
 *
 * A limit only refuses an owner's request for a pod that the host does not know. Deleting a known pod adds no record, and
 * refusing another host's record would cost this host its lease. Hosts that accept pods at the same time, or on both
 * sides of a network partition, can therefore exceed a limit together.
 */
import type { Peer } from '../../kernel/peers.ts';
import type { PodHost } from '../base/state.ts';
import type { Node, Quota } from '../node.ts';

export interface PodLimit extends Quota {
  readonly counts: 'living' | 'deleted';
  readonly used: number;
}

/** Returns the limits in force on this host. */
export function podLimitsOf(node: Node, pods: PodHost): PodLimit[] {
  const { maxPods, maxTombstones } = node.config.parameters;
  const { entries, tombstones, recordsByOwner, tombstonesByOwner } = pods;
  const recordsOf = (owner: Peer): number => recordsByOwner.get(owner) ?? 0;
  const deletedBy = (owner: Peer): number => tombstonesByOwner.get(owner) ?? 0;
  const livingOf = (owner: Peer): number => recordsOf(owner) - deletedBy(owner);
  return [
    { counts: 'deleted', most: Math.max(maxTombstones, maxPods), used: tombstones, usedBy: deletedBy },
    { counts: 'living', most: maxPods, used: entries.size - tombstones, usedBy: livingOf },
  ];
}
