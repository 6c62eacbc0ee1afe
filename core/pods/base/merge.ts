import type { Node } from '../node.ts';
import { mergeReceipts } from './receipts.ts';
import { MAX_RECENT_WRITES, type PodCopy, type WriteId } from '../../schema/pod-records.ts';
import { mergeVersions } from '../../schema/pod-version.ts';

/** Merges two replicas of a pod. This is a CRDT merge, except for the list of recent writes. */
export function mergeReplicas(
  node: Pick<Node, 'pure'>,
  left: PodCopy | null,
  right: PodCopy,
  isHeld: boolean,
): PodCopy {
  const { pure } = node;
  const own = left?.versions ?? [];
  const versions = mergeVersions(pure, own, right.versions, isHeld);
  const hasNews = versions.some((version) => !isAmong(own, version));
  return {
    versions,
    recent: mergeRecent(left?.recent ?? [], right.recent, hasNews),
    ...mergeReceipts(pure, left, right),
  };
}

/** Merges the recent write ids, oldest first. Ids from a stale replica must not push out newer ones. */
function mergeRecent(own: readonly WriteId[], received: readonly WriteId[], hasNews: boolean): WriteId[] {
  const common = received.findIndex((write) => isAmong(own, write));
  const earlier = common >= 0 ? common : hasNews ? 0 : received.length;
  const later = received.slice(earlier).filter((write) => !isAmong(own, write));
  return [...received.slice(0, earlier), ...own, ...later].slice(-MAX_RECENT_WRITES);
}

function isAmong(writes: readonly WriteId[], { writer, writerBoot, n }: WriteId): boolean {
  return writes.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n);
}
