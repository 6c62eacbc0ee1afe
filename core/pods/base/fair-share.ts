/**
 * Limits one owner's share of a host's space and of each limit on pods.
 *
 * An owner may grow while it holds at most four times what stays free. A sole owner can therefore use 80 % of a host,
 * and the next one 80 % of the rest. With a fixed share, a few owners could still fill the host. Only growth is refused,
 * so an owner above its share keeps its pods, and can overwrite, shrink and delete them.
 */
import type { Peer } from '../../kernel/peers.ts';
import type { Node } from '../node.ts';

const HELD_PER_FREE = 4;

/** Returns true if a write that leaves `freeBytes` would take the owner beyond its share of the space. */
export function exceedsSpaceShare(node: Node, owner: Peer, addedBytes: number, freeBytes: number): boolean {
  return growsBeyond(node, owner, addedBytes, HELD_PER_FREE * freeBytes);
}

/**
 * Like `exceedsSpaceShare`, for a replica of data that another host has accepted. It applies a sole owner's share.
 * Otherwise a new host could refuse pods that fit on the host that it replaces, depending on their order of arrival.
 */
export function exceedsReplicaShare(node: Node, owner: Peer, addedBytes: number): boolean {
  const { availableBytes } = node.config.manifest.podStorage!;
  return growsBeyond(node, owner, addedBytes, (availableBytes * HELD_PER_FREE) / (HELD_PER_FREE + 1));
}

function growsBeyond({ config, pods }: Node, owner: Peer, addedBytes: number, shareBytes: number): boolean {
  const { availableBytes, maxPodBytes } = config.manifest.podStorage!;
  // A share always has room for one pod of the largest size that the host offers.
  const limitBytes = Math.max(shareBytes, maxPodBytes);
  if (addedBytes <= 0 || limitBytes >= availableBytes) return false;
  return (pods!.bytesByOwner.get(owner) ?? 0) + addedBytes > limitBytes;
}

/** Returns how many pods an owner may have under a limit, beside those of the other owners. A first pod needs no share. */
export function podShareOf(most: number, usedByOthers: number): number {
  return Math.max(1, Math.floor(((most - usedByOthers) * HELD_PER_FREE) / (HELD_PER_FREE + 1)));
}
