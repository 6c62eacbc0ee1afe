/** Counts a host's pods and the space that they take, including the space that unfinished transfers have reserved. */
import type { Peer } from '../../kernel/peers.ts';
import { bytesOf, type PodEntry, type PodHost } from './state.ts';

/** Updates the totals. Call it after every change of an entry's replica, staged chunks or metadata. */
export function countSpace(pods: PodHost, entry: PodEntry): void {
  const { metadata, copy, wanted, staged } = entry;
  let bytes = Math.max(bytesOf(copy), bytesOf(wanted)) + (staged?.reservedBytes ?? 0);
  for (const { reservedBytes } of staged?.uploads ?? []) bytes += reservedBytes;
  charge(pods, entry, -1);
  entry.usedBytes = bytes;
  // After a disk fault, the owner is unknown until another host supplies the policy.
  entry.chargedTo = metadata.policy?.terms.owner ?? metadata.deletion?.owner ?? null;
  entry.isChargedAsDeleted = metadata.deletion !== null;
  charge(pods, entry, 1);
}

function charge(pods: PodHost, { chargedTo, usedBytes, isChargedAsDeleted }: PodEntry, sign: 1 | -1): void {
  pods.usedBytes += sign * usedBytes;
  if (chargedTo === null) return;
  add(pods.bytesByOwner, chargedTo, sign * usedBytes);
  add(pods.recordsByOwner, chargedTo, sign);
  if (!isChargedAsDeleted) return;
  pods.tombstones += sign;
  add(pods.tombstonesByOwner, chargedTo, sign);
}

function add(totals: Map<Peer, number>, owner: Peer, amount: number): void {
  const total = (totals.get(owner) ?? 0) + amount;
  if (total === 0) totals.delete(owner);
  else totals.set(owner, total);
}
