import { brushX, curveLinear, curveStepAfter, least, line, max, min, pointer, scaleLinear, select } from 'd3';
import type { D3BrushEvent, Selection } from 'd3';
import type { Point, Series } from '../../../data/series/metric.ts';
import { formatClock } from '../../../words/clock.ts';
import { labelOfCluster } from '../../../words/sentences.ts';
import type { ChartData } from '../../download/downloads.ts';
import type { LegendEntry } from '../../download/standalone-svg.ts';
import type { Store } from '../../store.ts';
import { clipText, widthOf } from '../../text-width.ts';
import { hideTip, showTip } from '../../tooltip.ts';
import type { Zoom } from './zoom.ts';

const TOP = 38;
const RIGHT = 28;
const BOTTOM = 36;
/** The number of `--line-N` colours. A second round of them is dashed, and further lines are grey. */
const COLOURS = 7;
const TICK_SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 86_400];
const MAX_TIP_LINES = 10;
const NUMBER = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 4, useGrouping: true });

type Group = Selection<SVGGElement, unknown, null, undefined>;
type Line = Series['lines'][number];

/** Draws a metric's lines over the faults. Dragging zooms, and a click moves the playhead. */
export class MetricChart {
  private readonly store: Store;
  private readonly svg: SVGSVGElement;
  private readonly zoom: Zoom;
  private readonly x = scaleLinear();
  private readonly y = scaleLinear();
  private readonly plot: Group;
  private readonly playhead: Selection<SVGPathElement, unknown, null, undefined>;
  private readonly brushing: Group;
  private readonly brush = brushX();
  private isBrushing = false;
  private series: Series | null = null;

  constructor(store: Store, svg: SVGSVGElement, zoom: Zoom) {
    this.store = store;
    this.svg = svg;
    this.zoom = zoom;
    this.plot = select(svg).append('g');
    this.playhead = select(svg).append('path').attr('class', 'now').attr('data-screen-only', '');
    this.brushing = select(svg).append('g').attr('data-screen-only', '');
    this.brush.on('start end', (event: D3BrushEvent<unknown>) => this.onBrush(event));
    this.brushing.on('click', (event: MouseEvent) => store.moveTo(this.x.invert(pointer(event)[0])));
    this.brushing.on('pointermove', (event: PointerEvent) => this.hover(event)).on('pointerleave', hideTip);
  }

  get legend(): LegendEntry[] {
    const { lines = [] } = this.series ?? {};
    const named = lines.filter((one) => this.rankOf(one) < 2 * COLOURS);
    const others = `${lines.length - named.length} other clusters`;
    return [
      ...named.map((one): LegendEntry => {
        const shape = this.rankOf(one) < COLOURS ? 'line' : 'dashed';
        return { label: labelOfCluster(this.store.header, one.cluster), colour: this.colourOf(one), shape };
      }),
      ...(named.length < lines.length
        ? [{ label: others, colour: 'var(--link)', shape: 'line' as const }]
        : []),
      ...(this.faults.length > 0 ? [{ label: 'fault', colour: 'var(--fault-band)' }] : []),
      { label: 'playhead', colour: 'var(--ink)', shape: 'line' },
    ];
  }

  get data(): ChartData {
    const { id = '', unit = '', lines = [] } = this.series ?? {};
    const rows = lines.flatMap((one) =>
      this.visibleOf(one).map(([timeUs, value]) => [timeUs / 1_000_000, one.cluster, id, value, unit]),
    );
    return { columns: ['time_s', 'cluster', 'metric', 'value', 'unit'], rows };
  }

  draw(series: Series): void {
    // A live chart stands still while the user drags.
    if (this.isBrushing) return;
    this.series = series;
    const { x, y, svg, plot } = this;
    const { width, height } = svg.getBoundingClientRect();
    x.domain(this.zoom.range);
    const values = series.lines.flatMap(({ points }) => points.flatMap(([, value]) => value ?? []));
    const low = Math.min(0, min(values) ?? 0);
    const high = Math.max(0, max(values) ?? 0);
    const [from, to] = this.store.clock.axes.cover(this.store, 'metric', series.id, [low, high]);
    y.domain([from, to === from ? 1 : to])
      .range([height - BOTTOM, TOP])
      .nice(height / 60);
    const ticks = y.ticks(Math.max(2, height / 60));
    const left = 24 + max(ticks, (tick) => widthOf(NUMBER.format(tick), 12))!;
    x.range([left, width - RIGHT]);
    const title = `${series.label} (${series.unit})`;
    select(svg).attr(
      'aria-label',
      `${title} over time, from ${NUMBER.format(low)} to ${NUMBER.format(high)}`,
    );
    plot.selectChildren().remove();
    this.drawFaults();
    this.drawAxes(ticks, title);
    // A nested SVG clips the lines to the plot.
    const box = [left - 3, 0, Math.max(0, width - RIGHT - left + 6), height];
    const clipped = plot.append('svg').attr('x', box[0]).attr('width', box[2]).attr('height', height);
    const lines = clipped.attr('viewBox', box.join(' ')).append('g');
    for (const one of series.lines) this.drawLine(lines.append('g'), one, series.isStep === true);
    if (values.length === 0)
      plot
        .append('text')
        .attr('x', left + 12)
        .attr('y', height / 2)
        .text('There is no data in this range.');
    this.brush.extent([
      [left, TOP],
      [Math.max(left, width - RIGHT), Math.max(TOP, height - BOTTOM)],
    ]);
    this.brushing.call(this.brush);
    this.movePlayhead();
  }

  movePlayhead(): void {
    const { positionUs } = this.store;
    const [fromUs, untilUs] = this.x.domain();
    const isVisible = this.series !== null && positionUs >= fromUs && positionUs <= untilUs;
    this.playhead.attr('d', isVisible ? `M${this.x(positionUs)},${TOP}V${this.y.range()[0]}` : null);
  }

  private get faults(): Store['faults'] {
    const [fromUs, untilUs] = this.x.domain();
    return this.store.faults.filter(
      (fault) => fault.atUs <= untilUs && (fault.untilUs ?? Infinity) >= fromUs,
    );
  }

  private drawFaults(): void {
    const { x, y, plot } = this;
    const clamped = x.copy().clamp(true);
    const faults = this.faults.toSorted((left, right) => left.atUs - right.atUs);
    const bands = plot.append('g').attr('class', 'fault-bands');
    faults.forEach(({ atUs, untilUs, label, name = label }, i) => {
      const start = clamped(atUs);
      const band = bands
        .append('rect')
        .attr('data-test', 'fault-band')
        .attr('x', start)
        .attr('y', TOP - 16);
      band
        .attr('width', Math.max(2, clamped(untilUs ?? Infinity) - start))
        .attr('height', y.range()[0] - TOP + 16);
      const room = clamped(faults[i + 1]?.atUs ?? Infinity) - start - 8;
      plot
        .append('text')
        .attr('class', 'fault-name')
        .attr('x', start + 4)
        .attr('y', TOP - 4)
        .text(clipText(name, room, 12));
    });
  }

  private drawAxes(ticks: readonly number[], title: string): void {
    const { x, y, plot } = this;
    const [left, right] = x.range();
    const [bottom] = y.range();
    const label = (text: string, atX: number, atY: number, anchor: string): void =>
      void plot.append('text').attr('x', atX).attr('y', atY).attr('text-anchor', anchor).text(text);
    for (const tick of ticks) {
      plot
        .append('path')
        .attr('class', tick === 0 ? 'rule zero' : 'rule')
        .attr('d', `M${left},${y(tick)}H${right}`);
      label(NUMBER.format(tick), left - 6, y(tick) + 4, 'end');
    }
    const [fromUs, untilUs] = x.domain();
    const leastSeconds = ((untilUs - fromUs) / 1_000_000) * (70 / Math.max(70, right - left));
    const seconds =
      TICK_SECONDS.find((one) => one >= leastSeconds) ?? Math.ceil(leastSeconds / 86_400) * 86_400;
    const stepUs = seconds * 1_000_000;
    for (let us = Math.ceil(fromUs / stepUs) * stepUs; us <= untilUs; us += stepUs) {
      plot
        .append('path')
        .attr('class', 'rule zero')
        .attr('d', `M${x(us)},${bottom}v4`);
      label(formatClock(us), x(us), bottom + 17, 'middle');
    }
    label(title, 18, 14, 'start');
    const unit = untilUs < 3_600_000_000 ? 'min:s' : 'h:min:s';
    label(
      `${this.store.isLive ? 'Time since the start' : 'Simulated time'} (${unit})`,
      right,
      bottom + 32,
      'end',
    );
  }

  private drawLine(group: Group, one: Line, isStep: boolean): void {
    const { x, y } = this;
    const { points } = one;
    const rank = this.rankOf(one);
    const path = line<Point>(
      ([timeUs]) => x(timeUs),
      ([, value]) => y(value!),
    );
    path
      .defined(([, value]) => value !== null)
      .curve(isStep ? curveStepAfter : curveLinear)
      .digits(1);
    group.attr('class', 'metric-line').attr('data-test', 'metric-line').attr('data-cluster', one.cluster);
    group.style('color', this.colourOf(one));
    group
      .append('path')
      .attr('d', path(points))
      .classed('second', rank >= COLOURS && rank < 2 * COLOURS);
    const isAlone = (i: number): boolean => (points[i - 1]?.[1] ?? points[i + 1]?.[1] ?? null) === null;
    // A value without neighbours has no line, and a few values are easier to read as dots.
    points.forEach(([timeUs, value], i) => {
      if (value !== null && (isAlone(i) || (points.length <= 40 && !isStep)))
        group.append('circle').attr('cx', x(timeUs)).attr('cy', y(value)).attr('r', 2.2);
    });
  }

  /** A cluster keeps its colour across metrics, if there are enough colours. */
  private rankOf(one: Line): number {
    const { clusters } = this.store.header;
    if (clusters.length <= 2 * COLOURS) return clusters.findIndex(({ name }) => name === one.cluster);
    return this.series!.lines.indexOf(one);
  }

  private colourOf(one: Line): string {
    const rank = this.rankOf(one);
    return rank < 2 * COLOURS ? `var(--line-${(rank % COLOURS) + 1})` : 'var(--link)';
  }

  private visibleOf({ points }: Line): Point[] {
    const [fromUs, untilUs] = this.x.domain();
    return points.filter(([timeUs]) => timeUs >= fromUs && timeUs <= untilUs);
  }

  private onBrush({ type, selection, sourceEvent }: D3BrushEvent<unknown>): void {
    // Clearing the brush below also sends events.
    if (!sourceEvent) return;
    this.isBrushing = type === 'start';
    if (this.isBrushing || selection === null) return;
    const [left, right] = selection as [number, number];
    this.brushing.call(this.brush.clear);
    if (right - left > 4) this.zoom.set(this.x.invert(left), this.x.invert(right));
  }

  private hover(event: PointerEvent): void {
    const { series, store } = this;
    if (series === null) return;
    const atUs = this.x.invert(pointer(event)[0]);
    const values = series.lines.flatMap(({ cluster, points }) => {
      const point = series.isStep
        ? points.findLast(([us]) => us <= atUs)
        : least(points, ([us]) => Math.abs(us - atUs));
      return typeof point?.[1] === 'number' ? [{ cluster, value: point[1] }] : [];
    });
    const lines = values
      .sort((left, right) => right.value - left.value)
      .map(
        ({ cluster, value }) =>
          `${labelOfCluster(store.header, cluster)}: ${NUMBER.format(value)} ${series.unit}`,
      );
    const faults = this.faults.filter((fault) => fault.atUs <= atUs && atUs <= (fault.untilUs ?? Infinity));
    const names = faults.map(({ label, name = label }) => `Fault: ${name}`);
    showTip([formatClock(atUs), ...lines.slice(0, MAX_TIP_LINES), ...names.slice(0, MAX_TIP_LINES)], event);
  }
}
