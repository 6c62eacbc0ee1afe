/** Each owner's pods in the order of their numbers, so that a page of a listing does not scan the whole host. */
import { append, countBefore, insertSorted } from '../../core/kernel/lists.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { PodEntry, PodHost } from '../../core/pods/base/state.ts';
import { metadataAfter } from '../../core/pods/metadata/lease.ts';

interface OwnerIndex {
  /** The host's metadata sequence number up to which the index is complete. */
  seen: number;
  readonly byOwner: Map<Peer, PodEntry[]>;
}

const indexes = new WeakMap<PodHost, OwnerIndex>();

/** Returns up to `most` of an owner's pods, including deleted ones, from the number `from` on. */
export function listOwnedPods(pods: PodHost, owner: Peer, from: number, most: number): PodEntry[] {
  const owned = updateIndex(pods).byOwner.get(owner) ?? [];
  const start = positionOf(owned, from);
  return owned.slice(start, start + most);
}

/** The entry must have a policy or a tombstone. */
export function podNameOf({ metadata }: PodEntry): { readonly owner: Peer; readonly number: number } {
  return metadata.policy?.terms ?? metadata.deletion!;
}

function updateIndex(pods: PodHost): OwnerIndex {
  const index = indexes.get(pods) ?? { seen: 0, byOwner: new Map<Peer, PodEntry[]>() };
  const changed = new Map<Peer, PodEntry[]>();
  for (const entry of metadataAfter(pods, index.seen, Infinity))
    append(changed, podNameOf(entry).owner, entry);
  for (const [owner, entries] of changed) {
    const owned = index.byOwner.get(owner) ?? [];
    const added = entries.filter((entry) => owned[positionOf(owned, podNameOf(entry).number)] !== entry);
    insertSorted(owned, added, (left, right) => podNameOf(left).number - podNameOf(right).number);
    index.byOwner.set(owner, owned);
  }
  index.seen = pods.metadataSeq;
  indexes.set(pods, index);
  return index;
}

function positionOf(owned: readonly PodEntry[], number: number): number {
  return countBefore(owned, (entry) => podNameOf(entry).number < number);
}
