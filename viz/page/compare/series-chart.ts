/** Charts one quantity of two runs over time, and shades the difference. */
import {
  area,
  create,
  curveStepBefore,
  extent,
  line,
  pointer,
  scaleLinear,
  sum,
  type ScaleLinear,
  type Selection,
} from 'd3';
import type { Pair } from '../../../sim/run/divergence.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import { drawDownloads, originOf } from '../download/downloads.ts';
import type { LegendEntry } from '../download/standalone-svg.ts';
import { element, swatchOf } from '../elements.ts';
import type { Store } from '../store.ts';
import { drawAxis, TIME_AXIS } from '../playback/timeline.ts';
import { countPodFailures } from '../../pair/main-effect.ts';

type Layer = Selection<SVGGElement, unknown, null, undefined>;

interface Quantity {
  readonly label: string;
  readonly column: string;
  /** True if a frame holds a count since the previous frame, and false if it holds a level. */
  readonly isRate: boolean;
  /** Null for latency, which frames do not record. */
  readonly of: ((frame: Frame) => number) | null;
}

interface Point {
  readonly timeUs: number;
  /** Null after the end of the run. */
  readonly values: Pair<number | null>;
}

const rate = (label: string, column: string, of: Quantity['of']): Quantity => ({
  label: `${label}/s`,
  column: `${column}_per_s`,
  isRate: true,
  of,
});
const level = (label: string, column: string, of: Quantity['of']): Quantity => ({
  label,
  column,
  isRate: false,
  of,
});

/** Without a main effect, the chart opens on the first of these in which the runs differ. */
const QUANTITIES: readonly Quantity[] = [
  rate('Failed requests', 'failed', ({ outcomes }) => sum(Object.values(outcomes)) - (outcomes['OK'] ?? 0)),
  rate('Answered requests', 'answered', ({ outcomes }) => outcomes['OK'] ?? 0),
  level('Latency, p95, in seconds', 'latency_p95_s', null),
  level('Open requests', 'open', ({ open }) => open),
  level('Jobs on nodes', 'jobs', ({ loads }) => sum(loads)),
  level('Nodes that are up', 'nodes_up', ({ states }) => states.filter((state) => state === 'up').length),
  rate('Pod requests', 'pod_requests', ({ podsEnded = {} }) => sum(Object.values(podsEnded))),
  rate('Failed pod requests', 'pod_failures', ({ podsEnded }) => countPodFailures(podsEnded)),
  level('Cash of all clusters', 'cash', ({ cash = [] }) => sum(cash, ([, micros]) => micros / 1e6)),
  rate('Lost messages', 'lost', ({ traffic }) => sum(traffic, ([, , , lost]) => lost)),
  rate('Messages', 'messages', ({ traffic }) => sum(traffic, ([, , sent]) => sent)),
];

const MAX_POINTS = 60;
const HEIGHT = 190;
const TOP = 8;
const BOTTOM = 154;
const LEFT = 46;
const RIGHT = 18;

export class SeriesChart {
  readonly root = element('div', 'panel over-time');
  private readonly svg = create('svg').attr('role', 'img').attr('height', HEIGHT);
  private readonly choice = element('select', '');
  private readonly key = element('ul', 'key');
  private readonly stores: Pair<Store>;
  /** By quantity. */
  private readonly points: readonly (readonly Point[])[];
  private x: ScaleLinear<number, number> = scaleLinear();
  private divergenceUs: number | null = null;

  constructor(
    stores: Pair<Store>,
    labels: Pair<string>,
    latencies: readonly Point[],
    column: string | undefined,
    signal: AbortSignal,
  ) {
    this.stores = stores;
    const { clock } = stores[0];
    this.points = QUANTITIES.map(({ of, isRate }) =>
      of === null ? latencies : pointsOf(stores, of, isRate),
    );
    const differs = this.points.map((points) =>
      points.some(({ values: [a, b] }) => a !== null && b !== null && a !== b),
    );
    this.choice.append(
      ...QUANTITIES.map(({ label }, i) => new Option(differs[i] ? label : `${label} (same)`)),
    );
    const main = QUANTITIES.findIndex((one) => one.column === column);
    this.choice.selectedIndex = differs[main] ? main : differs.includes(true) ? differs.indexOf(true) : 1;
    this.choice.setAttribute('aria-label', 'Quantity over time');
    this.choice.addEventListener('change', () => this.draw());
    this.svg.on('click', (event: PointerEvent) => {
      clock.setPlaying(false);
      clock.moveTo(this.x.invert(pointer(event)[0]));
    });
    const heading = element('div', 'series-heading', this.choice, this.drawDownloads(labels));
    this.root.append(heading, this.svg.node()!, this.key);
    const observer = new ResizeObserver(() => this.draw());
    observer.observe(this.svg.node()!);
    signal.addEventListener('abort', () => observer.disconnect());
    stores[0].onChange((changed) => changed.has('position') && this.placeHead(), signal);
  }

  markDivergence(timeUs: number | null): void {
    if (timeUs === this.divergenceUs) return;
    this.divergenceUs = timeUs;
    this.draw();
  }

  private get quantity(): Quantity {
    return QUANTITIES[this.choice.selectedIndex];
  }

  private legend([a, b]: Pair<string>): LegendEntry[] {
    return [
      { label: a, colour: 'var(--run-a)', shape: 'line' },
      { label: b, colour: 'var(--run-b)', shape: 'line' },
      { label: 'difference', colour: 'var(--run-gap)' },
      ...(this.divergenceUs === null
        ? []
        : [{ label: 'first difference', colour: 'var(--ink)', shape: 'dashed' as const }]),
    ];
  }

  private drawDownloads(labels: Pair<string>): HTMLElement {
    const [a, b] = this.stores.map(originOf);
    return drawDownloads({
      name: 'difference',
      origin: { fileStem: `${a.fileStem}-vs-${b.fileStem}`, caption: `A: ${a.caption}. B: ${b.caption}` },
      figure: () => ({
        title: this.quantity.label,
        svg: this.svg.node()!,
        legend: this.legend([`A: ${labels[0]}`, `B: ${labels[1]}`]),
      }),
      data: () => ({
        columns: ['until_s', `${this.quantity.column}_a`, `${this.quantity.column}_b`],
        rows: this.points[this.choice.selectedIndex].map(({ timeUs, values }) => [timeUs / 1e6, ...values]),
      }),
    });
  }

  private draw(): void {
    const { svg, quantity } = this;
    const { width } = svg.node()!.getBoundingClientRect();
    if (width < 10) return;
    const ends = this.points[this.choice.selectedIndex];
    const points = [...ends.slice(0, 1).map(({ values }) => ({ timeUs: 0, values })), ...ends];
    const x = (this.x = scaleLinear([0, this.stores[0].clock.endUs], [LEFT, width - RIGHT]));
    const [low = 0, high = 0] = extent([0, ...points.flatMap(({ values }) => values)], (one) => one);
    const y = scaleLinear([low, high > low ? high : 1], [BOTTOM, TOP]).nice(4);
    svg.attr('viewBox', `0 0 ${width} ${HEIGHT}`).attr('aria-label', `${quantity.label} in runs A and B`);
    svg.selectAll('*').remove();
    const tick = svg.append('g').selectAll('g').data(y.ticks(4)).join('g').attr('class', 'level');
    tick.attr('transform', (value) => `translate(0,${y(value)})`);
    tick.append('path').attr('d', `M${LEFT},0H${width - RIGHT}`);
    tick
      .append('text')
      .attr('x', LEFT - 6)
      .attr('dy', '0.32em')
      .text(y.tickFormat(4, high - low < 10_000 ? ',~f' : '~s'));
    drawAxis(svg.append('g').attr('class', 'axis') as unknown as Layer, x, BOTTOM);
    svg
      .append('text')
      .attr('class', 'axis-title')
      .attr('x', (LEFT + width - RIGHT) / 2)
      .attr('y', HEIGHT - 4)
      .text(TIME_AXIS);
    const xOf = ({ timeUs }: Point): number => x(timeUs);
    const yOf =
      (i: number) =>
      ({ values }: Point): number =>
        y(values[i]!);
    const gap = area(xOf, yOf(0), yOf(1))
      .curve(curveStepBefore)
      .defined(({ values }) => !values.includes(null));
    svg.append('path').attr('class', 'gap').attr('d', gap(points));
    for (const i of [0, 1]) {
      const path = line(xOf, yOf(i))
        .curve(curveStepBefore)
        .defined(({ values }) => values[i] !== null);
      svg.append('path').attr('class', `line-${'ab'[i]}`).attr('d', path(points));
    }
    if (this.divergenceUs !== null)
      svg
        .append('path')
        .attr('class', 'parting')
        .attr('d', `M${x(this.divergenceUs)},0V${BOTTOM}`);
    svg.append('path').attr('class', 'now').attr('data-screen-only', '').attr('d', `M0,0V${BOTTOM}`);
    this.placeHead();
    this.key.replaceChildren(
      ...this.legend(['run A', 'run B']).map(({ label, colour, shape = 'box' }) =>
        element('li', shape, swatchOf(colour!), label),
      ),
    );
  }

  private placeHead(): void {
    this.svg.select('.now').attr('transform', `translate(${this.x(this.stores[0].positionUs).toFixed(1)},0)`);
  }
}

/** Returns the p95 latency in equal periods, which are long enough to hold several answers each. */
export async function readLatencies(stores: Pair<Store>): Promise<Point[]> {
  const endUs = Math.max(...stores.map((store) => store.endUs));
  const requests = Math.min(...stores.map(({ totals }) => totals.at(-1) ?? 0));
  const parts = Math.max(1, Math.min(MAX_POINTS, Math.floor(requests / 20)));
  const [a, b] = await Promise.all(stores.map(({ source }) => source.latencyParts([0, endUs], parts, {})));
  const seconds = (us: number | null): number | null => us && us / 1e6;
  return a.map(({ p95Us }, i) => ({
    timeUs: ((i + 1) * endUs) / parts,
    values: [seconds(p95Us), seconds(b[i].p95Us)],
  }));
}

/** Averages a quantity over equal periods. Each point stands at the end of its period. */
function pointsOf(stores: Pair<Store>, of: (frame: Frame) => number, isRate: boolean): Point[] {
  const endUs = Math.max(...stores.map((store) => store.endUs));
  const frameUs = Math.max(...stores.map(({ frames, header }) => frames[0]?.timeUs || header.periodUs));
  const periodUs = Math.ceil(endUs / MAX_POINTS / frameUs) * frameUs;
  const meanOf = (store: Store, fromUs: number, untilUs: number): number | null => {
    const first = store.indexAt(fromUs) + 1;
    const frames = store.frames.slice(first, store.indexAt(untilUs) + 1);
    if (frames.length === 0) return null;
    const seconds = (frames.at(-1)!.timeUs - (store.frames[first - 1]?.timeUs ?? 0)) / 1_000_000;
    return sum(frames, of) / (isRate ? seconds : frames.length);
  };
  const points: Point[] = [];
  for (let fromUs = 0; fromUs < endUs; fromUs += periodUs) {
    const timeUs = Math.min(fromUs + periodUs, endUs);
    points.push({ timeUs, values: [meanOf(stores[0], fromUs, timeUs), meanOf(stores[1], fromUs, timeUs)] });
  }
  return points;
}
