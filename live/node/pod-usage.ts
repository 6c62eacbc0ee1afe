/** How much of the limits on pods, and of its space and memory for them, a host has used. */
import { getHeapStatistics } from 'node:v8';
import type { Node } from '../../core/node/node-state.ts';
import type { PodHost } from '../../core/pods/base/state.ts';
import { podLimitsOf, type PodLimit } from '../../core/pods/metadata/pod-limits.ts';

/** Estimates from `npm run bench -- capacity`, with an allowance for the state of a file's two other replicas. */
const POD_HEAP_BYTES = 4_200;
const TOMBSTONE_HEAP_BYTES = 1_400;

export interface LimitUsage extends Omit<PodLimit, 'usedBy'> {
  /** The largest number of one owner, who is also the closest to its share. */
  readonly mostOfOneOwner: number;
}

/** One host's `podStorage`, in bytes. */
export interface SpaceUsage extends Omit<LimitUsage, 'counts'> {
  readonly maxPodBytes: number;
}

export interface PodUsage {
  readonly space: SpaceUsage;
  readonly limits: LimitUsage[];
  /** The estimated share of Node's heap limit that the pods take. */
  readonly heapPercent: number;
}

export function podUsageOf(node: Node, pods: PodHost): PodUsage {
  const owners = [...pods.recordsByOwner.keys()];
  const living = pods.entries.size - pods.tombstones;
  const heapBytes = living * POD_HEAP_BYTES + pods.tombstones * TOMBSTONE_HEAP_BYTES;
  const { availableBytes, maxPodBytes } = node.config.manifest.podStorage!;
  return {
    space: {
      most: availableBytes,
      used: pods.usedBytes,
      mostOfOneOwner: [...pods.bytesByOwner.values()].reduce((largest, bytes) => Math.max(largest, bytes), 0),
      maxPodBytes,
    },
    limits: podLimitsOf(node, pods).map(({ counts, most, used, usedBy }) => ({
      counts,
      most,
      used,
      mostOfOneOwner: owners.reduce((largest, owner) => Math.max(largest, usedBy(owner)), 0),
    })),
    heapPercent: Math.round((100 * heapBytes) / getHeapStatistics().heap_size_limit),
  };
}
