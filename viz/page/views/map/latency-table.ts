import { askAgain } from '../../polling.ts';
import { formatSpan } from '../../../words/clock.ts';
import type { Store } from '../../store.ts';
import { fetchLatencies, NotHeard } from '../../api.ts';

const ROWS = [
  ['p50Us', 'p50', 'half answered within'],
  ['p95Us', 'p95', '95 % answered within'],
] as const;
/** Between two questions to the server while it plays, ms. */
const PAUSE_MS = 500;

/** How long answers took: up to the position, and in the whole run. */
export function drawLatencies(store: Store, signal: AbortSignal): HTMLTableElement {
  const table = document.createElement('table');
  table.createTBody();
  const cells = ROWS.map(([, name, label]) => {
    const row = table.tBodies[0].insertRow();
    const heading = document.createElement('th');
    heading.scope = 'row';
    heading.textContent = label;
    row.append(heading);
    const [soFar, inAll] = [row.insertCell(), row.insertCell()];
    soFar.dataset['test'] = `latency-${name}`;
    inAll.textContent = store.isLive ? '' : formatMs(store.summary?.latencyMs?.[name]);
    return soFar;
  });
  const refresh = askAgain(
    async () => {
      try {
        const latencies = await fetchLatencies(store.positionUs);
        ROWS.forEach(([key], i) => {
          const spanUs = latencies[key];
          cells[i].textContent = spanUs === null ? '–' : formatSpan(spanUs);
        });
      } catch (error) {
        if (!(error instanceof NotHeard)) throw error;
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
  return typeof spanMs === 'number' ? formatSpan(spanMs * 1_000) : '–';
}
