import { drawDropdown } from '../../choice.ts';
import type { PageView } from '../../page-view.ts';
import { drawHomeChoice, drawOutcomeChoice } from '../../requests.ts';
import { shortNodeName } from '../../../words/sentences.ts';
import { LatencyChart } from './latency-chart.ts';
import { RequestTable } from './request-table.ts';
import './requests.css';

const MAIN = `
  <section class="request-view" aria-label="Requests">
    <div class="filters"></div>
    <figure class="latencies" data-test="latency-chart">
      <figcaption>
        Latency of answered requests (logarithmic) over time:
        <span class="median">median</span><span class="most">p95</span><span class="slowest">slowest</span>
      </figcaption>
      <svg role="img"></svg>
    </figure>
    <div class="scroller"><table data-test="request-table"></table></div>
  </section>`;

/** The Requests view: a latency chart and a request table for the timeline's visible range. */
export const requestsView: PageView = {
  id: 'requests',
  label: 'Requests',
  isFor: ({ totals }) => (totals.at(-1) ?? 0) > 0,
  mount: (place) => {
    place.main.innerHTML = MAIN;
    place.main.querySelector('.filters')!.append(
      drawDropdown(place, 'order', 'Order', () => [
        ['slowest first', ''],
        ['newest first', 'last'],
      ]),
      drawOutcomeChoice(place),
      drawHomeChoice(place),
      drawDropdown(place, 'model', 'Model', () => [
        ['All models', ''],
        ...place.store.models.map((name) => [shortNodeName(name), name] as const),
      ]),
    );
    new LatencyChart(place);
    new RequestTable(place);
  },
};
