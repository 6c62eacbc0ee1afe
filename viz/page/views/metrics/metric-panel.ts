import { group } from 'd3';
import type { MetricInfo, Series } from '../../../data/series/metric.ts';
import { formatClock } from '../../../words/clock.ts';
import { drawLegend } from '../../chart-legend.ts';
import { drawDownloads, originOf } from '../../download/downloads.ts';
import { element } from '../../elements.ts';
import type { ViewContext } from '../../page-view.ts';
import { throttleFetch } from '../../polling.ts';
import { ServerUnreachable } from '../../source/source.ts';
import { MetricChart } from './metric-chart.ts';
import { Zoom } from './zoom.ts';
import './metrics.css';

export interface PanelOptions {
  /** The URL option that names the metric. */
  readonly option: string;
  /** Offers only the metrics of this group. */
  readonly group?: MetricInfo['group'];
}

const PANEL = `
  <div class="filters">
    <select aria-label="Metric" data-test="metric"></select>
    <select aria-label="Clusters in the chart" data-test="metric-cluster"></select>
  </div>
  <p class="about-metric" data-test="metric-about"></p>
  <svg role="img" aria-label="Metric over time" tabindex="0" data-test="metric-chart"></svg>
  <div class="metric-key" data-test="metric-legend"></div>`;

const PAUSE_MS = 200;
/** The maximum number of intervals. */
const PARTS = 150;
const HELP = 'Drag across the chart to zoom, or focus it and press +, − or 0.';

/** A metric picker, zoom controls and the chart. The Metrics and Money views both use it. */
export class MetricPanel {
  private readonly place: ViewContext;
  private readonly options: PanelOptions;
  private readonly root = element('div', 'metric-panel');
  private readonly zoom: Zoom;
  private readonly chart: MetricChart;
  private metrics: readonly MetricInfo[] = [];
  private series: Series | null = null;

  constructor(place: ViewContext, parent: Element, options: PanelOptions) {
    this.place = place;
    this.options = options;
    const { store, signal } = place;
    this.root.innerHTML = PANEL;
    parent.append(this.root);
    const svg = this.root.querySelector('svg')!;
    this.zoom = new Zoom(store, svg);
    this.chart = new MetricChart(store, svg, this.zoom);
    this.find('.filters').append(this.zoom.controls, this.drawDownloads(svg));
    const [metric, cluster] = this.root.querySelectorAll('select');
    metric.addEventListener('change', () => store.setOptions({ [options.option]: metric.value }));
    cluster.addEventListener('change', () => store.setOptions({ line: cluster.value || null }));
    const refresh = throttleFetch(() => this.load(), PAUSE_MS, signal);
    const resizing = new ResizeObserver(() => this.draw());
    resizing.observe(svg);
    signal.addEventListener('abort', () => resizing.disconnect());
    store.onChange((changed) => {
      if (changed.has('options') || changed.has('frames')) refresh();
      if (changed.has('axes')) this.draw();
      if (changed.has('position')) this.chart.movePlayhead();
    }, signal);
    refresh();
  }

  private find<T extends Element = HTMLElement>(selector: string): T {
    return this.root.querySelector<T>(selector)!;
  }

  private async load(): Promise<void> {
    const { store, signal } = this.place;
    try {
      // In live mode, a metric is offered once it has data.
      if (this.metrics.length === 0 || store.isRunning)
        this.offer(await store.source.get<MetricInfo[]>('metrics'));
      const wanted = store.options[this.options.option];
      const metric = this.metrics.find(({ id }) => id === wanted) ?? this.metrics.at(0);
      if (metric === undefined) return this.say('Nothing has been measured yet.');
      const [from, until] = this.zoom.range;
      const query = { metric: metric.id, from, until: Math.min(until, store.endUs), parts: PARTS };
      this.series = await store.source.get<Series>('series', query);
      if (signal.aborted) return;
      this.find<HTMLSelectElement>('select').value = metric.id;
      const missing =
        wanted === undefined || wanted === metric.id ? '' : `This run has no metric “${wanted}”. `;
      this.say(`${missing}${metric.about} ${HELP}`);
      this.draw();
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) this.say((error as Error).message);
    }
  }

  private say(text: string): void {
    this.find('.about-metric').textContent = text;
  }

  private offer(all: readonly MetricInfo[]): void {
    const metrics = all.filter((one) => one.group === (this.options.group ?? one.group));
    // Rebuilding the list would close it while the user chooses.
    if (metrics.length === this.metrics.length) return;
    this.metrics = metrics;
    const [choice, clusters] = this.root.querySelectorAll('select');
    choice.replaceChildren(
      ...[...group(metrics, (one) => one.group)].map(([label, own]) =>
        Object.assign(element('optgroup', '', ...own.map((one) => new Option(one.label, one.id))), { label }),
      ),
    );
    const { header } = this.place.store;
    clusters.hidden = header.clusters.length < 2;
    clusters.replaceChildren(
      new Option('All clusters', ''),
      ...header.clusters.map(({ name, label }) => new Option(label, name)),
    );
  }

  private draw(): void {
    const { series, chart } = this;
    if (series === null) return;
    const { options, header } = this.place.store;
    const only = header.clusters.find(({ name }) => name === options['line'])?.name ?? '';
    this.root.querySelectorAll('select')[1].value = only;
    this.zoom.show();
    chart.draw({ ...series, lines: series.lines.filter(({ cluster }) => only === '' || cluster === only) });
    this.find('.metric-key').replaceChildren(drawLegend(chart.legend));
  }

  private drawDownloads(svg: SVGSVGElement): HTMLElement {
    return drawDownloads({
      name: 'metric',
      origin: originOf(this.place.store),
      figure: () => ({
        title: `${this.series?.label ?? 'Metric'}, ${this.zoom.range.map((us) => formatClock(us)).join(' to ')}`,
        subtitle: this.series?.about ?? '',
        svg,
        legend: this.chart.legend.filter(({ label }) => label !== 'playhead'),
      }),
      data: () => this.chart.data,
    });
  }
}
