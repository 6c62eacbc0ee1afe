/** The state of a pod host's replicas, for `node status` and the metrics. */
import type { Peer } from '../../core/kernel/peers.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import { isAlive } from '../../core/pods/base/placement.ts';
import type { PodHost } from '../../core/pods/base/state.ts';
import { isMajority } from '../../core/pods/metadata/majority.ts';
import { isRemovedHost } from '../../core/pods/metadata/removals.ts';
import { MAX_INVENTORY_PAGE } from '../../core/schema/pod-chunks.ts';
import { countReplicasNow, isResponsive, type ReplicaCounts } from './pod-counts.ts';
import { describeHandovers, type PodHandovers } from './pod-handovers.ts';
import { podUsageOf, type PodUsage } from './pod-usage.ts';

export interface PodHealth extends ReplicaCounts {
  /** The share of the pods that the current or last scrubbing pass has verified, or null if scrubbing is off. */
  readonly scrubbed: number | null;
  /** True until this host has started and has compared its pods with every live host. */
  readonly isComparing: boolean;
  readonly isQuarantined: boolean;
  /** The unreachable hosts, if the others would have no majority without this one. */
  readonly awaited: readonly string[];
  readonly handovers: PodHandovers;
  readonly usage: PodUsage;
}

export function podHealthOf(node: Node, names: ReadonlyMap<string, string>, now: Now): PodHealth | null {
  const { pods } = node;
  if (pods === null) return null;
  const counts = countReplicasNow(node, pods, names, now);
  const hosts = pods.knownHosts.filter((peer) => peer !== node.self && !isRemovedHost(node, peer));
  const live = hosts.filter((peer) => isResponsive(node, pods, now, peer));
  const isUnread = (peer: Peer): boolean => {
    const { hasReported = false, inventorySeq = null, inventorySeen = 0 } = pods.peerHosts.get(peer) ?? {};
    // Recent writes keep the last page open.
    return (
      !hasReported || (inventorySeq ?? 0) > (inventorySeen === 0 ? 0 : inventorySeen + MAX_INVENTORY_PAGE)
    );
  };
  const absent = isMajority(node, pods, live) ? [] : hosts.filter((peer) => !live.includes(peer));
  return {
    ...counts,
    handovers: describeHandovers(node, names, now)!,
    usage: podUsageOf(node, pods),
    scrubbed: scrubbedShareOf(node, pods),
    isComparing: !pods.areKeysListed || hosts.some((peer) => isAlive(node, peer) && isUnread(peer)),
    isQuarantined: pods.isQuarantined,
    awaited: absent.map((peer) => node.pure.idOf(peer)).map((id) => names.get(id) ?? id.slice(0, 12)),
  };
}

export function scrubbedShareOf({ config }: Node, { scrub, entries }: PodHost): number | null {
  if (config.parameters.podScrubBytes === 0) return null;
  const left = scrub.left + Number(scrub.current !== null);
  return scrub.startedUs === 0 ? 0 : 1 - left / Math.max(1, entries.size);
}
