/** Shows one run, or two runs on one clock below their differences. */
import type { Summary } from '../../../sim/record/summary.ts';
import type { Comparison, Divergence } from '../../data/comparison.ts';
import { Clock } from '../clock.ts';
import { mountDashboard, type Dashboard } from '../app/dashboard.ts';
import { element } from '../elements.ts';
import { goTo, showInitialView } from '../overview/panel.ts';
import type { Source } from '../source/source.ts';
import './compare.css';
import { drawResults, drawSettings } from './difference-tables.ts';
import { describeDivergence } from './divergence-text.ts';
import { findMainEffect, type MainEffect } from '../../pair/main-effect.ts';
import { readLatencies, SeriesChart } from './series-chart.ts';

type Side = 'a' | 'b';

export class SideBySide {
  readonly clock = new Clock();
  a: Dashboard | null = null;
  b: Dashboard | null = null;
  private readonly differences = element('section', 'differences');
  private readonly divergence = element('div', 'divergence');
  private readonly runs = element('div', 'runs');
  private chart: SeriesChart | null = null;
  private effect: MainEffect | null = null;
  private leaving = new AbortController();

  constructor(parent: HTMLElement) {
    this.differences.setAttribute('aria-label', 'Differences');
    this.differences.hidden = true;
    this.divergence.dataset['test'] = 'divergence';
    this.divergence.addEventListener('click', (event) => {
      const link = (event.target as Element).closest<HTMLElement>('a[data-us]');
      if (link === null) return;
      this.clock.setPlaying(false);
      this.clock.moveTo(Number(link.dataset['us']));
    });
    parent.append(this.differences, this.runs);
  }

  /** Shows run A alone, and removes any earlier runs. */
  async showFirst(label: string, source: Source | Promise<Source>): Promise<Dashboard> {
    this.clear();
    this.a = await this.mount('a', label, source);
    showInitialView(this.a.store);
    // At time 0 the nodes may not have started yet.
    if (this.clock.positionUs === 0) this.clock.moveTo(this.a.store.endUs / 4);
    return this.a;
  }

  /** Shows run B beside run A, in place of any earlier run B. */
  async showSecond(source: Source | Promise<Source>, comparison: Comparison): Promise<Dashboard> {
    const a = this.a!;
    const { positionUs } = this.clock;
    this.remove('b');
    this.runs.classList.add('pair');
    const b = (this.b = await this.mount('b', comparison.labels[1], source));
    this.clock.moveTo(positionUs);
    this.leaving = new AbortController();
    const { signal } = this.leaving;
    followView(a, b, signal);
    followView(b, a, signal);
    if (b.views.offers(a.store.view)) b.store.showView(a.store.view);
    const stores = [a.store, b.store] as const;
    this.effect = findMainEffect([a.store.summary as Summary | null, b.store.summary as Summary | null]);
    const headline = element('h2', 'effect', this.effect.text);
    headline.dataset['test'] = 'effect';
    const latencies = await readLatencies(stores);
    if (signal.aborted) return b;
    this.chart = new SeriesChart(stores, comparison.labels, latencies, this.effect.column, signal);
    this.differences.replaceChildren(
      headline,
      this.chart.root,
      drawResults(stores),
      drawSettings(comparison.settings),
      this.divergence,
    );
    this.differences.hidden = false;
    this.showDivergence(comparison.divergence);
    return b;
  }

  /** Opens the view that shows the main effect in both runs. */
  showEffect(): void {
    const { view, options = {} } = this.effect?.target ?? {};
    for (const { store, views } of [this.a!, this.b!])
      if (view !== undefined && views.offers(view)) goTo(store, { view, options });
  }

  /** Returns the time of the divergence, if it is known. */
  showDivergence(divergence: Divergence): number | null {
    const { content, atUs } = describeDivergence(divergence, [this.a!.store, this.b!.store]);
    this.divergence.dataset['state'] = divergence.state;
    this.divergence.replaceChildren(...content);
    this.chart!.markDivergence(atUs);
    return atUs;
  }

  clear(): void {
    this.clock.setPlaying(false);
    this.remove('b');
    this.remove('a');
    this.clock.zoom(null);
  }

  private async mount(side: Side, label: string, source: Source | Promise<Source>): Promise<Dashboard> {
    const root = element('div', '');
    const name = element('p', 'run-label', element('b', `run-${side}`, side.toUpperCase()), ` ${label}`);
    const column = element('section', 'run', name, root);
    column.dataset['run'] = side;
    column.setAttribute('aria-label', `Run ${side.toUpperCase()}`);
    this.runs.append(column);
    const dashboard = await mountDashboard(root, source, { clock: this.clock, idPrefix: `${side}-` });
    nameLandmarks(root, side);
    dashboard.store.onChange((changed) => {
      if (changed.has('view')) nameLandmarks(root, side);
    });
    return dashboard;
  }

  private remove(side: Side): void {
    this.leaving.abort();
    this[side]?.close();
    this[side] = null;
    this.runs.querySelector(`[data-run="${side}"]`)?.remove();
    this.runs.classList.remove('pair');
    this.differences.hidden = true;
  }
}

/** Adds the run to each landmark's name, e.g. "Timeline, run A", so that screen readers can distinguish the two. */
function nameLandmarks(root: HTMLElement, side: Side): void {
  const suffix = `, run ${side.toUpperCase()}`;
  for (const landmark of root.querySelectorAll(':is(section, nav, aside)[aria-label]')) {
    const name = landmark.getAttribute('aria-label')!;
    if (!name.endsWith(suffix)) landmark.setAttribute('aria-label', name + suffix);
  }
}

/** Opens the view of `leader` in `follower` too, if the follower's run has it. */
function followView({ store }: Dashboard, follower: Dashboard, signal: AbortSignal): void {
  store.onChange((changed) => {
    if (changed.has('view') && follower.store.view !== store.view && follower.views.offers(store.view))
      follower.store.showView(store.view);
  }, signal);
}
