import {
  area,
  line,
  scaleLinear,
  scaleLog,
  select,
  type ScaleLinear,
  type ScaleLogarithmic,
  type Selection,
} from 'd3';
import type { LatencyBucket } from '../../../data/latencies.ts';
import { drawDownloads, originOf, type ChartData } from '../../download/downloads.ts';
import type { Figure } from '../../download/standalone-svg.ts';
import { throttleFetch } from '../../polling.ts';
import { formatClock, formatSpan } from '../../../words/clock.ts';
import { niceSpanAbove } from '../../outcomes-chart.ts';
import type { ViewContext } from '../../page-view.ts';
import type { Store } from '../../store.ts';
import { drawAxis, TIME_AXIS } from '../../playback/timeline.ts';
import { hideTip, showTip } from '../../tooltip.ts';
import { ServerUnreachable } from '../../source/source.ts';
import { formatNumber } from '../../../../formats/quantity-text.ts';

/** The side margins match the timeline's, so that the two time axes line up. */
const LEFT = 44;
const RIGHT = 28;
const AXIS_HEIGHT = 22;
const TOP = 8;
/** Minimum bucket width and minimum distance between ticks, in px. */
const PART_WIDTH = 12;
const TICK_PITCH = 20;
const PAUSE_MS = 500;
const REDRAWN = ['options', 'window', 'frames', 'axes'] as const;

type Part = LatencyBucket & { readonly fromUs: number; readonly untilUs: number };

/** Charts latency over the timeline's visible range. A click opens the trace of the bucket's slowest request. */
export class LatencyChart {
  private readonly store: Store;
  private readonly svg: Selection<SVGSVGElement, unknown, null, undefined>;
  private readonly refresh: () => void;
  private parts: readonly Part[] = [];
  private x: ScaleLinear<number, number> = scaleLinear();

  constructor({ store, main, signal }: ViewContext) {
    this.store = store;
    this.refresh = throttleFetch(() => this.ask(), PAUSE_MS, signal);
    this.svg = select(main.querySelector<SVGSVGElement>('.latencies svg')!);
    main.querySelector('.latencies figcaption')!.append(
      drawDownloads({
        name: 'latency',
        origin: originOf(store),
        figure: () => this.figure(),
        data: () => dataOf(this.parts),
      }),
    );
    const resizing = new ResizeObserver(() => this.refresh());
    resizing.observe(this.svg.node()!);
    signal.addEventListener('abort', () => resizing.disconnect());
    signal.addEventListener('abort', hideTip);
    this.svg.on('pointermove', (event: PointerEvent) => {
      const part = this.partAt(event);
      if (part === undefined || part.count === 0) hideTip();
      else showTip(describePart(part, store.startUs), event);
    });
    this.svg.on('pointerleave', hideTip);
    this.svg.on('click', (event: PointerEvent) => {
      const slowest = this.partAt(event)?.slowest ?? null;
      if (slowest === null) return;
      hideTip();
      store.select({ kind: 'request', name: slowest.id });
      store.moveTo(slowest.endedUs);
    });
    store.onChange((changed) => {
      if (REDRAWN.some((one) => changed.has(one))) this.refresh();
      else if (changed.has('position')) this.placeHead();
    }, signal);
  }

  private figure(): Figure {
    const { options, faults } = this.store;
    const filters = ['from', 'model'].flatMap((name) =>
      name in options ? ` Only requests ${name === 'from' ? 'from' : 'for'} ${options[name]}.` : [],
    );
    return {
      title: 'Latency of answered requests',
      subtitle: `Vertical axis: latency, logarithmic. Horizontal axis: ${TIME_AXIS}.${filters.join('')}`,
      svg: this.svg.node()!,
      legend: [
        { label: 'median', colour: 'var(--series-local)', shape: 'line' },
        { label: 'p95', colour: 'var(--series-cluster)', shape: 'line' },
        { label: 'slowest', colour: 'var(--caution)', shape: 'dot' },
        ...(faults.length === 0 ? [] : [{ label: 'fault', colour: 'var(--harm-soft)' }]),
      ],
    };
  }

  private partAt({ offsetX }: PointerEvent): Part | undefined {
    const timeUs = this.x.invert(offsetX);
    return this.parts.find(({ fromUs, untilUs }) => timeUs >= fromUs && timeUs < untilUs);
  }

  private async ask(): Promise<void> {
    const { store } = this;
    const { width } = this.svg.node()!.getBoundingClientRect();
    if (width < 10) return;
    const [fromUs, untilUs] = store.window.range(store.startUs, store.untilUs);
    const usPerPx = (untilUs - fromUs) / Math.max(1, width - LEFT - RIGHT);
    const spanUs = niceSpanAbove(Math.max(usPerPx * PART_WIDTH, store.header.periodUs));
    const firstUs = Math.floor(fromUs / spanUs) * spanUs;
    const count = Math.ceil((untilUs - firstUs) / spanUs);
    try {
      const { from, model } = store.options;
      const parts = await store.source.latencyParts([firstUs, firstUs + count * spanUs], count, {
        from,
        model,
      });
      this.parts = parts.map((part, i) => ({
        ...part,
        fromUs: firstUs + i * spanUs,
        untilUs: firstUs + (i + 1) * spanUs,
      }));
      this.draw([fromUs, untilUs]);
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) throw error;
    }
  }

  private draw(shown: readonly [number, number]): void {
    const { svg, store } = this;
    const { width, height } = svg.node()!.getBoundingClientRect();
    svg.attr('viewBox', `0 0 ${width} ${height}`).selectAll('*').remove();
    this.x = scaleLinear(shown, [LEFT, width - RIGHT]).clamp(true);
    const bottom = height - AXIS_HEIGHT;
    drawAxis(select(svg.append('g').attr('class', 'axis').node()!), this.x, bottom);
    const answered = this.parts.filter(({ count }) => count > 0);
    svg.attr('aria-label', describeAll(answered));
    if (answered.length === 0) return;
    const [leastUs, mostUs] = store.clock.axes.cover(store, 'latency', 'latency', [
      Math.min(...answered.map(({ p50Us }) => p50Us!)),
      Math.max(...answered.map(({ slowest }) => slowest!.spanUs)),
    ]);
    const y = scaleLog([Math.max(leastUs / 1.3, 100), mostUs * 1.1], [bottom, TOP]);
    for (const { atUs, untilUs } of store.faults)
      svg
        .append('rect')
        .attr('class', 'harmed')
        .attr('x', this.x(atUs))
        .attr('width', Math.max(0, this.x(untilUs ?? Infinity) - this.x(atUs)))
        .attr('y', 0)
        .attr('height', bottom);
    const grid = svg.selectAll('g.grid').data(ticksOf(y)).join('g').attr('class', 'grid');
    grid.append('path').attr('d', (us) => `M${LEFT},${y(us)}H${width - RIGHT}`);
    grid
      .append('text')
      .attr('x', LEFT - 8)
      .attr('y', (us) => y(us))
      .attr('dy', '0.32em')
      .text((us) => (us < 100_000 ? `${us / 1_000} ms` : `${us / 1_000_000} s`));
    const middle = ({ fromUs, untilUs }: Part): number => this.x((fromUs + untilUs) / 2);
    const isAnswered = ({ count }: Part): boolean => count > 0;
    const between = area<Part>()
      .defined(isAnswered)
      .x(middle)
      .y0(({ p50Us }) => y(p50Us!))
      .y1(({ p95Us }) => y(p95Us!));
    svg.append('path').attr('class', 'between').attr('d', between(this.parts));
    for (const [name, key] of [
      ['median', 'p50Us'],
      ['most', 'p95Us'],
    ] as const)
      svg
        .append('path')
        .attr('class', name)
        .attr(
          'd',
          line<Part>()
            .defined(isAnswered)
            .x(middle)
            .y((part) => y(part[key]!))(this.parts),
        );
    svg
      .selectAll('circle')
      .data(answered)
      .join('circle')
      .attr('class', 'slowest')
      .attr('cx', middle)
      .attr('cy', ({ slowest }) => y(slowest!.spanUs))
      .attr('r', 2);
    svg.append('path').attr('class', 'now').attr('data-screen-only', '').attr('d', `M0,0V${bottom}`);
    this.placeHead();
  }

  private placeHead(): void {
    this.svg.select('.now').attr('transform', `translate(${this.x(this.store.positionUs).toFixed(1)},0)`);
  }
}

/** Returns ticks at 1, 2 and 5 times each power of ten, or only at the powers if space is short. */
function ticksOf(y: ScaleLogarithmic<number, number>): number[] {
  const powers = [3, 4, 5, 6, 7, 8, 9].map((power) => 10 ** power);
  const isRoomy = y(1_000) - y(2_000) >= TICK_PITCH;
  const ticks = isRoomy ? powers.flatMap((power) => [power, 2 * power, 5 * power]) : powers;
  const [leastUs, mostUs] = y.domain();
  return ticks.filter((us) => us >= leastUs && us <= mostUs);
}

function dataOf(parts: readonly Part[]): ChartData {
  const msOf = (us: number | null | undefined): number | null => (typeof us === 'number' ? us / 1_000 : null);
  return {
    columns: ['from_s', 'until_s', 'answered', 'median_ms', 'p95_ms', 'slowest_ms', 'slowest_request'],
    rows: parts.map(({ fromUs, untilUs, count, p50Us, p95Us, slowest }) => [
      fromUs / 1e6,
      untilUs / 1e6,
      count,
      ...[p50Us, p95Us, slowest?.spanUs].map(msOf),
      slowest?.id ?? null,
    ]),
  };
}

function describePart({ fromUs, untilUs, count, p50Us, p95Us, slowest }: Part, startUs: number): string[] {
  return [
    `${formatClock(fromUs - startUs)} – ${formatClock(untilUs - startUs)}`,
    `${formatNumber(count)} answered`,
    `median ${formatSpan(p50Us!)}, p95 ${formatSpan(p95Us!)}`,
    `slowest: ${slowest!.id}, ${formatSpan(slowest!.spanUs)}; click for its trace`,
  ];
}

/** Returns the chart's text for screen readers. */
function describeAll(answered: readonly Part[]): string {
  if (answered.length === 0) return 'No answered requests in this range';
  const slowest = answered.reduce((one, other) =>
    other.slowest!.spanUs > one.slowest!.spanUs ? other : one,
  );
  const medians = answered.map(({ p50Us }) => p50Us!);
  return `Latency: the median is between ${formatSpan(Math.min(...medians))} and ${formatSpan(Math.max(...medians))}, the slowest took ${formatSpan(slowest.slowest!.spanUs)}`;
}
