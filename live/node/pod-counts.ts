import type { Node } from '../../core/node/node-state.ts';
import { awaitedHosts } from '../../core/pods/metadata/absence.ts';
import { eligibleHosts } from '../../core/pods/base/placement.ts';
import { DELETING } from '../../core/pods/base/request-state.ts';
import { placementRuleOf, type PodEntry, type PodHost } from '../../core/pods/base/state.ts';
import { missingOf } from '../../core/pods/operations/confirmations.ts';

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

/** Returns null unless the node is a pod host. */
export function countPods(node: Node, names: ReadonlyMap<string, string>): PodCounts | null {
  const { pods } = node;
  if (pods === null) return null;
  let [held, bytes, short, deleting] = [0, 0, 0, 0];
  const missing = new Set<number>();
  for (const entry of pods.entries.values()) {
    if (entry.copy !== null) {
      held++;
      for (const { content } of entry.copy.versions) bytes += content.sizeBytes;
      if (holdersKnown(node, pods, entry) < node.config.parameters.podCopies) short++;
    }
    const gone = unconfirmedHosts(node, pods, entry);
    if (gone.length > 0) deleting++;
    for (const peer of gone) missing.add(peer);
  }
  const ids = [...missing].map((peer) => node.pure.idOf(peer));
  return { held, bytes, short, deleting, missing: ids.map((id) => names.get(id) ?? id) };
}

/** Counts the eligible hosts, including this one, that are known to have the same revision. */
function holdersKnown(node: Node, pods: PodHost, { pod, law, others, revision }: PodEntry): number {
  const rule = placementRuleOf(law);
  if (rule === null) return 0;
  const now = { monoUs: 0, wallUs: Date.now() * 1_000 };
  return eligibleHosts(node, pods.peerHosts, now, pod, rule).filter(
    ({ peer }) => peer === node.self || others.get(peer)?.revision === revision,
  ).length;
}

/** Returns the hosts that have not confirmed a deletion. Only the host that coordinates it tracks them. */
function unconfirmedHosts(node: Node, pods: PodHost, entry: PodEntry): number[] {
  if (entry.law.deletion === null || entry.isCertified) return [];
  const isAsked =
    entry.confirmed.length > 0 ||
    pods.works.entries().some(({ pod, what }) => pod === entry.pod && what === DELETING);
  return isAsked ? missingOf(pods, entry, node.self) : [];
}
