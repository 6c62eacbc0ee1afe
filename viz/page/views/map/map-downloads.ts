import { formatClock } from '../../../words/clock.ts';
import { drawDownloads, originOf, type ChartData } from '../../download/downloads.ts';
import type { LegendEntry } from '../../download/standalone-svg.ts';
import { membershipIn } from '../../nodes.ts';
import type { Store } from '../../store.ts';
import { TRUST_LEVELS } from '../../../words/trust.ts';

/** Creates the buttons that download the map, and the state of its nodes, at the playback position. */
export function drawMapDownloads(store: Store, section: HTMLElement): HTMLElement {
  return drawDownloads({
    name: 'map',
    origin: originOf(store),
    figure: () => ({
      title: `Clusters and links at ${formatClock(store.positionUs, true)}`,
      svg: section.querySelector('svg')!,
      legend: copyLegend(section),
    }),
    data: () => dataOf(store),
  });
}

function copyLegend(section: HTMLElement): LegendEntry[] {
  const shown = [...section.querySelectorAll('.legend .item')].filter(
    (item) => item.getClientRects().length > 0,
  );
  return shown.map((item) => {
    const mark = item.querySelector('svg');
    return { label: item.textContent, ...(mark === null ? {} : { mark }) };
  });
}

function dataOf(store: Store): ChartData {
  const { header, positionUs, trusts } = store;
  const frame = store.frameAt(positionUs);
  return {
    columns: ['time_s', 'node', 'cluster', 'region', 'roles', 'trust', 'state', 'membership', 'jobs'],
    rows: header.nodes.map(({ name, cluster, region, types }, i) => [
      (frame?.timeUs ?? 0) / 1e6,
      name,
      cluster,
      region,
      types.join(' '),
      TRUST_LEVELS[trusts[i]],
      frame?.states[i] ?? 'starting',
      membershipIn(frame, i) ?? 'alive',
      frame?.loads[i] ?? 0,
    ]),
  };
}
