import type { ClusterEvent, MonthRecord } from './records.ts';

/** Returns the events in one cluster's months. */
export function listEvents(months: readonly MonthRecord[]): ClusterEvent[] {
  const events: ClusterEvent[] = [];
  let before: Pick<MonthRecord, 'status' | 'limited'> = { status: 'member', limited: 0 };
  for (const record of months) {
    const { month, cluster, status, limited, nodesSold, owed } = record;
    const add = (kind: ClusterEvent['kind'], text: string): void =>
      void events.push({ month, cluster, kind, text: `${cluster} ${text}` });
    if (limited > 0 && before.limited === 0)
      add('limited', 'is in arrears, so a peer serves only its lifelines');
    if (limited === 0 && before.limited > 0 && owed === 0) add('restored', 'has paid its arrears');
    if (status === 'insolvent' && before.status !== status) add(status, 'becomes insolvent and closes');
    else if (nodesSold > 0) add('sold', nodesSold === 1 ? 'sells a node' : `sells ${nodesSold} nodes`);
    if (status === 'left' && before.status !== status) add(status, 'leaves the federation');
    before = record;
  }
  return events;
}
