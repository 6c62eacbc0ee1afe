import { throttleFetch } from '../../polling.ts';
import { formatLatency } from '../../../../formats/quantity-text.ts';
import type { Store } from '../../store.ts';
import { ServerUnreachable } from '../../source/source.ts';

const ROWS = [
  ['p50Us', 'p50', 'median latency'],
  ['p95Us', 'p95', 'p95 latency'],
] as const;
/** Minimum delay between fetches during playback. */
const PAUSE_MS = 500;

/** Draws latency percentiles up to the playback position and for the whole run. */
export function drawLatencies(store: Store, signal: AbortSignal): HTMLTableElement {
  const table = document.createElement('table');
  table.createTBody();
  const cells = ROWS.map(([, name, label]) => {
    const row = table.tBodies[0].insertRow();
    const heading = document.createElement('th');
    heading.scope = 'row';
    heading.textContent = label;
    row.append(heading);
    const soFar = row.insertCell();
    const inAll = row.insertCell();
    soFar.dataset['test'] = `latency-${name}`;
    inAll.textContent = store.isLive ? '' : formatMs(store.summary?.latencyMs?.[name]);
    return soFar;
  });
  const refresh = throttleFetch(
    async () => {
      try {
        const latencies = await store.source.latencies(store.positionUs);
        ROWS.forEach(([key], i) => {
          const spanUs = latencies[key];
          cells[i].textContent = formatMs(spanUs === null ? null : spanUs / 1_000);
        });
      } catch (error) {
        if (!(error instanceof ServerUnreachable)) throw error;
      }
    },
    PAUSE_MS,
    signal,
  );
  store.onChange((changed) => {
    if (changed.has('moment')) refresh();
  }, signal);
  refresh();
  return table;
}

function formatMs(spanMs: number | null | undefined): string {
  return typeof spanMs === 'number' ? `${formatLatency(spanMs)} s` : '–';
}
