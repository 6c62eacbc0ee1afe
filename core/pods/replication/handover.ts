import type { Claim, Holding } from '../../base/holding.ts';
import type { Now } from '../../kernel/time.ts';
import { noteHandoverProgress } from '../../membership/affiliation.ts';
import { NOTE_POD_ASTRAY } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { noteDecision } from '../../base/send.ts';
import { holdersFor } from '../base/placement.ts';
import { isDamaged } from '../base/staging.ts';
import { entriesInOrder, hurryRepair, type PodEntry, type PodHost, isCorrupt } from '../base/state.ts';
import { because } from '../../wording/reason.ts';
import { majorityHolding } from '../../majority/reconfiguration.ts';
import { reachedHosts } from '../metadata/majority.ts';
import { findObstacles, listHeirs, type Obstacles } from './heirs.ts';

const CAUSES = ['unmoved-pods', 'damaged-pods', 'pods-await-host', 'pods-await-room'] as const;
type Cause = (typeof CAUSES)[number];

/** Restarts repair when this host starts or cancels its departure, so that its pods move to other hosts (R5.1-3). */
export function movePods({ pods }: Node, now: Now): void {
  if (pods === null) return;
  pods.repairedTo = '';
  pods.nextRenewUs = now.monoUs;
  hurryRepair(pods, now.monoUs);
}

/**
 * Counts the transfer or verification of a chunk as progress of a departure, because one large pod can outlast the
 * deadline. The limit ends a handover whose receiver starts again and again, e.g. on a full disk.
 */
export function noteMovedBytes({ node, now }: Step, pods: PodHost, bytes: number): void {
  const leaving = node.affiliation?.leaving;
  if (!leaving) return;
  leaving.movedBytes += bytes;
  if (leaving.movedBytes <= 2 * node.config.parameters.podCopies * pods.usedBytes)
    noteHandoverProgress(node, now);
}

function isHeld(entry: PodEntry): boolean {
  const { copy, wanted, staged, keys, minting, destroying } = entry;
  return (
    isCorrupt(entry) ||
    copy !== null ||
    wanted !== null ||
    staged !== null ||
    keys.length > 0 ||
    minting !== 0 ||
    destroying !== 0
  );
}

/** Returns true if no replica, key or pending operation is left on this host. */
export function hasHandedOver({ pods }: Node): boolean {
  if (pods === null) return true;
  if (pods.works.size > 0) return false;
  for (const entry of pods.entries.values()) if (isHeld(entry)) return false;
  return true;
}

/** Reports the pods that remain on a departing host because no other host could take them in time. */
export function noteUnmovedPods(step: Step): string[] {
  if (step.node.pods === null) return [];
  const staying = entriesInOrder(step.node.pods).filter(isHeld);
  for (const { pod } of staying)
    noteDecision(step, NOTE_POD_ASTRAY, pod, step.node.self, because('handover-failed'));
  return staying.map(({ pod }) => pod);
}

function causeOf(entry: PodEntry, { unavailable, refusing }: Obstacles): Cause {
  if (unavailable.length > 0) return 'pods-await-host';
  if (isDamaged(entry) || isCorrupt(entry)) return 'damaged-pods';
  return refusing.length > 0 ? 'pods-await-room' : 'unmoved-pods';
}

/** Lists the replicas and the metadata. A host confirms another host's metadata up to the position of its last lease. */
export function podHoldings(node: Node, now: Now): Holding[] {
  const { pods, pure } = node;
  if (pods === null) return [];
  const entries = [...pods.entries.values()];
  const held = entries.filter(isHeld);
  const causes = new Map<Cause, number>();
  const heirs = listHeirs(node, pods, now);
  const needsOperator = held.every((entry) => holdersFor(node, pods, entry, now).length === 0);
  for (const entry of held) {
    const cause = causeOf(entry, findObstacles(node, heirs, entry, now));
    causes.set(cause, (causes.get(cause) ?? 0) + 1);
  }
  const claims: Claim[] = [[`pods ${pure.idOf(node.self)} ${node.bootCount}`, pods.metadataSeq]];
  const merged = [...pods.peerHosts].map(([peer, { boot, seen }]): Claim => [
    `pods ${pure.idOf(peer)} ${boot}`,
    seen,
  ]);
  return [
    ...CAUSES.map((cause): Holding => ({
      what: because(cause, causes.get(cause) ?? 0),
      heirs: ['pod-host'],
      unmoved: causes.get(cause) ?? 0,
      needsOperator,
    })),
    {
      what: because('unmoved-pod-rules'),
      heirs: ['pod-host'],
      claims: entries.length === 0 ? [] : claims,
      stored: entries.every(({ metadataSeq, storedMetadataSeq }) => storedMetadataSeq >= metadataSeq)
        ? merged
        : [],
    },
    majorityHolding(node, pods.majority, reachedHosts(node, pods, now), ['pod-host']),
  ];
}
