import type { Sequence, SequenceRow } from './sequence.ts';
import { formatNumber } from '../../../formats/quantity-text.ts';

const MAX_ROWS = 300;
const MAX_LANES = 20;

/**
 * Limits a chart to a readable size. It prefers the causal chain, then marks and the messages of people, then lost
 * messages, then the earliest of the rest.
 * @param excess the number of messages that were already left out
 */
export function boundRows(all: readonly SequenceRow[], excess: number): Omit<Sequence, 'title'> {
  const lanes = new Set<string>();
  const kept = new Set<SequenceRow>();
  for (const row of all.toSorted((left, right) => rankOf(left) - rankOf(right))) {
    const added = lanesOf(row).filter((lane) => !lanes.has(lane));
    if (kept.size >= MAX_ROWS || lanes.size + added.length > MAX_LANES) continue;
    for (const lane of added) lanes.add(lane);
    kept.add(row);
  }
  const rows = all.filter((row) => kept.has(row));
  const omitted = all.reduce((sum, row) => sum + (kept.has(row) ? 0 : row.count), excess);
  const note = `${formatNumber(omitted)} more messages are left out, because a chart has at most ${MAX_ROWS} rows and ${MAX_LANES} lanes. The causal chain and lost messages come first.`;
  return { lanes: orderLanes(rows), rows, notes: omitted === 0 ? [] : [note] };
}

function rankOf(row: SequenceRow): number {
  if (row.isCausal) return 0;
  if (row.to === null || !lanesOf(row).every((lane) => clusterOf(lane) !== '')) return 1;
  return row.dropped === null ? 3 : 2;
}

function lanesOf({ from, to }: SequenceRow): string[] {
  return to === null || to === from ? [from] : [from, to];
}

/** Node names have the form `cluster/node`. People have no cluster. */
function clusterOf(lane: string): string {
  return /^([^\s/]+)\/\S+$/.exec(lane)?.[1] ?? '';
}

/** Orders lanes by appearance, with each cluster together. People other than the initiator come last. */
function orderLanes(rows: readonly SequenceRow[]): string[] {
  const lanes = [...new Set(rows.flatMap(lanesOf))];
  const clusters = lanes.map(clusterOf);
  const placeOf = (lane: string): number =>
    lane === lanes[0] || clusterOf(lane) !== '' ? clusters.indexOf(clusterOf(lane)) : lanes.length;
  return lanes.toSorted((left, right) => placeOf(left) - placeOf(right));
}
