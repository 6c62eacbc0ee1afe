/** Counts the space that pods take on a host, including the space that unfinished transfers have reserved. */
import type { Peer } from '../../kernel/peers.ts';
import { bytesOf, type PodEntry, type PodHost } from './state.ts';

/** Updates the totals. Call it after every change of an entry's replica, staged chunks or owner. */
export function countSpace(pods: PodHost, entry: PodEntry): void {
  const { law, copy, wanted, staged } = entry;
  let bytes = Math.max(bytesOf(copy), bytesOf(wanted)) + (staged?.reservedBytes ?? 0);
  for (const { reservedBytes } of staged?.uploads ?? []) bytes += reservedBytes;
  add(pods, entry.chargedTo, -entry.usedBytes);
  entry.usedBytes = bytes;
  // After a disk fault, the owner is unknown until another host supplies the policy.
  entry.chargedTo = law.policy?.terms.owner ?? law.deletion?.owner ?? null;
  add(pods, entry.chargedTo, bytes);
}

function add(pods: PodHost, owner: Peer | null, bytes: number): void {
  pods.usedBytes += bytes;
  if (owner === null || bytes === 0) return;
  const total = (pods.bytesByOwner.get(owner) ?? 0) + bytes;
  if (total === 0) pods.bytesByOwner.delete(owner);
  else pods.bytesByOwner.set(owner, total);
}
