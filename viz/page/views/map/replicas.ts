import type { PodRow } from '../../../data/status-view.ts';
import type { ViewContext } from '../../page-view.ts';
import { throttleFetch } from '../../polling.ts';

export const REPLICA_LABELS = {
  stored: 'has a replica',
  assigned: 'replica missing',
  awaited: 'must confirm',
} as const;
export type Replica = keyof typeof REPLICA_LABELS;

/** Minimum delay between fetches during playback. */
const PAUSE_MS = 300;

/** Reports the hosts of the selected pod, by node name, whenever the selection or the playback position changes. */
export function followReplicas(
  { store, signal }: ViewContext,
  report: (hosts: ReadonlyMap<string, Replica>) => void,
): void {
  const refresh = throttleFetch(
    async () => {
      const { selection } = store;
      if (selection?.kind !== 'pod') return;
      // If the query fails, the inspector shows the error.
      const status = await store.source.status(store.positionUs).catch(() => null);
      if (status === null || store.selection !== selection || signal.aborted) return;
      report(hostsOf(status.pods.find(({ name }) => name === selection.name)));
    },
    PAUSE_MS,
    signal,
  );
  store.onChange((changed) => {
    if (changed.has('selection')) report(new Map());
    if (store.selection?.kind === 'pod' && (changed.has('selection') || changed.has('position'))) refresh();
  }, signal);
  refresh();
}

function hostsOf(pod: PodRow | undefined): Map<string, Replica> {
  const hosts = new Map<string, Replica>();
  for (const node of pod?.missing ?? []) hosts.set(node, 'awaited');
  for (const { node, has, isWanted } of pod?.hosts ?? [])
    if (has || isWanted) hosts.set(node, has ? 'stored' : 'assigned');
  return hosts;
}
