import type { FrameHeader } from '../../sim/record/frame.ts';
import type { RequestRow } from '../data/view.ts';
import { drawDropdown } from './choice.ts';
import { labelOfOutcome } from './outcomes-chart.ts';
import type { ViewContext } from './page-view.ts';
import { labelOfCluster } from '../words/sentences.ts';
import type { Store } from './store.ts';
import { WAITING } from './source/source.ts';

export function drawOutcomeChoice(place: ViewContext): HTMLSelectElement {
  const { store } = place;
  return drawDropdown(place, 'outcome', 'Outcome', () => [
    ['All outcomes', ''],
    ...['OK', ...store.errors].map((code) => [labelOfOutcome(store, code), code] as const),
    // A live request has no trace until it completes.
    ...(store.isLive ? [] : [['waiting', WAITING] as const]),
  ]);
}

export function drawHomeChoice(place: ViewContext): HTMLSelectElement {
  return drawDropdown(place, 'from', 'Home cluster', () => [
    ['All clusters', ''],
    ...place.store.header.clusters.map(({ name, label }) => [`from ${label}`, name] as const),
  ]);
}

export function openRequest(store: Store, { id, endedUs }: RequestRow): void {
  store.clock.setPlaying(false);
  store.select({ kind: 'request', name: id });
  store.moveTo(store.frames.find(({ timeUs }) => timeUs >= endedUs)?.timeUs ?? endedUs);
}

/** Returns a request's home cluster, followed by the serving cluster if that differs. */
export function describeRoute(header: FrameHeader, { cluster, server }: RequestRow): string {
  const there = header.nodes.find(({ name }) => name === server)?.cluster ?? cluster;
  const home = labelOfCluster(header, cluster);
  return there === cluster ? home : `${home} → ${labelOfCluster(header, there)}`;
}
