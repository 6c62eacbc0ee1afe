import type { Node } from '../node.ts';
import { joinAccounts } from '../access/receipts.ts';
import { MAX_RECENT, type PodCopy, type WriteId } from '../../schema/pod-records.ts';
import { joinVersions } from '../../schema/pod-version.ts';

/** Merges two copies of a pod. A CRDT merge, except for which writes were the last. */
export function joinCopies(
  node: Pick<Node, 'pure'>,
  left: PodCopy | null,
  right: PodCopy,
  isHeld: boolean,
): PodCopy {
  const { pure } = node;
  const own = left?.versions ?? [];
  const versions = joinVersions(pure, own, right.versions, isHeld);
  const hasNews = versions.some((version) => !isAmong(own, version));
  return {
    versions,
    recent: joinRecent(left?.recent ?? [], right.recent, hasNews),
    ...joinAccounts(pure, left, right),
  };
}

/** The last writes, oldest first. Those that a copy which lags behind still names must not push out later ones. */
function joinRecent(own: readonly WriteId[], told: readonly WriteId[], hasNews: boolean): WriteId[] {
  const common = told.findIndex((write) => isAmong(own, write));
  const earlier = common >= 0 ? common : hasNews ? 0 : told.length;
  const later = told.slice(earlier).filter((write) => !isAmong(own, write));
  return [...told.slice(0, earlier), ...own, ...later].slice(-MAX_RECENT);
}

function isAmong(writes: readonly WriteId[], { writer, writerBoot, n }: WriteId): boolean {
  return writes.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n);
}
