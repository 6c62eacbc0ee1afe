import type { Now } from '../../kernel/time.ts';
import type { Node } from '../node.ts';
import { hasLease, mayRepairInRegion } from '../metadata/lease.ts';
import { isDeletedOrExpired } from '../metadata/metadata.ts';
import { mayHold, type PlacementHost } from '../base/placement.ts';
import type { PodCopy } from '../../schema/pod-records.ts';
import { placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';

export function isFullyEncrypted(copy: PodCopy | null): boolean {
  return (copy?.versions ?? []).every(({ content }) => content.keyId !== 0);
}

export function hasCiphertext({ versions }: PodCopy): boolean {
  return versions.some(({ content }) => content.keyId !== 0);
}

/** Returns true if a replica has plaintext that its policy now forbids. It is never replicated (R6.1-3, R6.1-4). */
export function awaitsEncryption({ metadata, copy }: PodEntry): boolean {
  return metadata.policy?.terms.policy.encryptionRequired === true && !isFullyEncrypted(copy);
}

/** Returns true if a replica or key may go to `place` (R6.1-2, R6.1-3). Until `byWallUs`, no lease is needed. */
export function mayExport(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  place: PlacementHost | undefined,
  byWallUs: number,
): boolean {
  return !awaitsEncryption(entry) && mayOffer(node, pods, entry, now, place, byWallUs);
}

/** Like `mayExport`, for data that reveals no contents: checksums, version numbers and receipts. */
export function mayOffer(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  place: PlacementHost | undefined,
  byWallUs: number,
): boolean {
  const rule = placementRuleOf(entry.metadata);
  if (pods.isQuarantined) return false;
  if (rule === null || place === undefined || isDeletedOrExpired(entry, now) || !pods.areHostsStored)
    return false;
  const isCurrent = place.region === node.config.manifest.region ? mayRepairInRegion : hasLease;
  return mayHold(rule, place) && (isCurrent(node, pods, now) || now.wallUs < byWallUs);
}

/** Returns the latest deadline of the pod's pending writes, or 0 if there are none. */
export function waitingUntil(pods: PodHost, entry: PodEntry): number {
  let byWallUs = 0;
  for (const operation of pods.works.entries())
    if (operation.pod === entry.pod && operation.version !== null)
      byWallUs = Math.max(byWallUs, operation.byWallUs);
  return byWallUs;
}
