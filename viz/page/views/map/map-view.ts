import type { PageView, ViewContext } from '../../page-view.ts';
import { Counters } from './counters.ts';
import { Lists } from './lists.ts';
import './map.css';
import './marks.css';
import { WorldMap } from './map.ts';

const MAP = `
  <section class="map" aria-label="Map of the federation">
    <svg role="group" aria-label="Clusters and the links between them"></svg>
    <div class="map-tools"></div>
    <div class="legend"></div>
    <p class="spoken" aria-live="polite" data-test="map-text"></p>
  </section>`;
const SIDE = `
  <section class="counters" aria-label="Statistics" tabindex="0"></section>
  <div class="tabs" role="tablist" aria-label="Lists"></div>
  <section class="entries" role="tabpanel" hidden></section>
  <section class="requests" role="tabpanel">
    <div class="filters"></div>
    <ol class="rows" data-test="requests"></ol>
  </section>`;

/** The Map view: the federation's state at the playback position, with statistics and lists beside it. */
export const mapView: PageView = {
  id: 'map',
  label: 'Map',
  isFor: () => true,
  mount: (place: ViewContext) => {
    place.main.innerHTML = MAP;
    place.side.innerHTML = SIDE;
    new Counters(place);
    new WorldMap(place);
    new Lists(place);
  },
};
