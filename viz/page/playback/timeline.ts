import { pointer, scaleLinear, select, type ScaleLinear, type Selection } from 'd3';
import { formatClock, formatSpokenTime } from '../../words/clock.ts';
import { colourOf } from '../../words/outcomes.ts';
import { drawDownloads, originOf } from '../download/downloads.ts';
import type { LegendEntry } from '../download/standalone-svg.ts';
import { element } from '../elements.ts';
import { describeEvents, drawEventMarks, legendOfEvents, type EventMark } from '../event-marks.ts';
import { arrangeFaults, describeFault, drawBands, LANE_HEIGHT, type Band } from '../fault-bands.ts';
import { describeBin, drawOutcomes, labelOfSeries, niceSpanAbove, type Bin } from '../outcomes-chart.ts';
import type { ShownFault, Store } from '../store.ts';
import { hideTip, showTip } from '../tooltip.ts';

type Layer = Selection<SVGGElement, unknown, null, undefined>;

const LEFT = 44;
const RIGHT = 28;
const AXIS_HEIGHT = 20;
/** The height of the row of event markers, and of the playhead's knob above the fault lanes, in px. */
const MARKS_HEIGHT = 16;
const KNOB_HEIGHT = 8;
/** Minimum distance between axis labels, in px. */
const TICK_PITCH = 90;

export const TIME_AXIS = 'time since the start, in minutes:seconds';

/** The timeline: faults at the top, request outcomes below, and the playhead. */
export class Timeline {
  private readonly store: Store;
  private readonly svg: Selection<SVGSVGElement, unknown, null, undefined>;
  private readonly section: HTMLElement;
  private readonly unit: Element;
  private x: ScaleLinear<number, number> = scaleLinear();
  private bins: readonly Bin[] = [];
  private top = 0;
  private bottom = 0;
  /** Null until the timeline has been drawn, which needs it to be visible. */
  private head: Layer | null = null;
  private traceSpan: Layer | null = null;

  constructor(store: Store, root: HTMLElement, signal: AbortSignal) {
    this.store = store;
    this.svg = select(root.querySelector<SVGSVGElement>('.timeline .chart svg')!);
    this.section = root.querySelector('.timeline')!;
    this.unit = root.querySelector('.controls .unit')!;
    const observer = new ResizeObserver(() => this.draw());
    observer.observe(root.querySelector('.timeline .chart')!);
    signal.addEventListener('abort', () => observer.disconnect());
    this.unit.after(this.drawDownloads());
    this.listenToPointer();
    this.draw();
    store.onChange((changed) => {
      if (changed.has('frames') || changed.has('window') || changed.has('axes')) this.draw();
      else if (changed.has('position')) this.placeHead();
      if (changed.has('request-trace')) this.markTrace();
      if (changed.has('selection')) this.markFault();
    });
  }

  private get legend(): LegendEntry[] {
    const { store } = this;
    return [
      ...store.series
        .filter((_, s) => this.bins.some(({ counts }) => counts[s] > 0))
        .map((name) => ({ label: labelOfSeries(name, store), colour: colourOf(name) })),
      ...(store.faults.length === 0 ? [] : [{ label: 'fault', colour: 'var(--harm-soft)' }]),
      ...legendOfEvents(this.svg.node()!),
    ];
  }

  private drawDownloads(): HTMLElement {
    const { store } = this;
    return drawDownloads({
      name: 'timeline',
      origin: originOf(store),
      figure: () => ({
        title: 'Requests over time, by outcome',
        subtitle: `Vertical axis: ${this.unit.textContent}. Horizontal axis: ${TIME_AXIS}.`,
        svg: this.svg.node()!,
        legend: this.legend,
      }),
      data: () => ({
        columns: ['from_s', 'until_s', ...store.series],
        rows: this.bins.map(({ fromUs, untilUs, counts }) => [fromUs / 1e6, untilUs / 1e6, ...counts]),
      }),
    });
  }

  private draw(): void {
    const { store, svg } = this;
    const { width } = svg.node()!.getBoundingClientRect();
    if (width < 10) return;
    const shown = store.window.range(store.startUs, store.untilUs);
    this.x = scaleLinear(shown, [LEFT, width - RIGHT]);
    const faults = arrangeFaults(store.faults, this.x);
    const lanes = Math.max(0, ...faults.bands.map(({ lane }) => lane + 1));
    // The timeline grows with its fault lanes, and shrinks if there are no requests to chart.
    const hasRequests = store.isLive || store.ofPods.length + (store.totals.at(-1) ?? 0) > 0;
    this.section.toggleAttribute('data-empty', !hasRequests);
    this.section.style.setProperty('--lanes', `${lanes * LANE_HEIGHT}px`);
    const { height } = svg.node()!.getBoundingClientRect();
    if (height < 10) return;
    svg.attr('viewBox', `0 0 ${width} ${height}`).selectAll('*').remove();
    this.top = KNOB_HEIGHT + lanes * LANE_HEIGHT + MARKS_HEIGHT;
    this.bottom = height - AXIS_HEIGHT;
    const layer = (name: string): Layer => svg.append('g').attr('class', name) as unknown as Layer;
    drawBands(
      layer('faults').attr('transform', `translate(0,${KNOB_HEIGHT})`),
      faults,
      this.bottom - KNOB_HEIGHT,
    );
    const [fromUs, untilUs] = shown;
    const events = store.happenings.filter(({ atUs }) => atUs >= fromUs && atUs <= untilUs);
    const { bins, unit } = drawOutcomes(layer('outcomes'), store, this.x, this.top, this.bottom);
    this.bins = bins;
    this.unit.textContent = hasRequests ? unit : 'no requests in this run';
    drawAxis(layer('axis'), this.x, this.bottom, store.header.startedWallMs);
    this.traceSpan = layer('span');
    this.head = layer('head');
    this.head
      .attr('data-screen-only', '')
      .attr('role', 'slider')
      .attr('tabindex', 0)
      .attr('aria-label', 'Playback position')
      .attr('data-test', 'playhead');
    this.head.append('path').attr('class', 'line').attr('d', `M0,2V${this.bottom}`);
    this.head
      .append('path')
      .attr('class', 'knob')
      .attr('d', `M-6,0H6V4L0,${KNOB_HEIGHT + 1}L-6,4Z`);
    // The markers are drawn last, so that the playhead does not hide the event that it is on.
    drawEventMarks(layer('changes'), events, this.x, this.top - MARKS_HEIGHT / 2);
    this.section.querySelector('.key')!.replaceChildren(...this.legend.map(drawKey));
    this.placeHead();
    this.markFault();
    this.markTrace();
  }

  private placeHead(): void {
    const { positionUs, startUs, untilUs } = this.store;
    this.head
      ?.attr('transform', `translate(${this.x(positionUs).toFixed(1)},0)`)
      .attr('aria-valuemin', 0)
      .attr('aria-valuemax', Math.round((untilUs - startUs) / 1_000_000))
      .attr('aria-valuenow', Math.round((positionUs - startUs) / 1_000_000))
      .attr('aria-valuetext', formatSpokenTime(positionUs - startUs));
  }

  private markFault(): void {
    const { selection } = this.store;
    const isSelected = ({ fault }: Band): boolean =>
      selection?.kind === 'fault' && selection.name === String(fault.number);
    this.svg
      .selectAll<SVGGElement, Band>('g.fault')
      .attr('data-selected', (band) => (isSelected(band) ? '' : null));
  }

  private markTrace(): void {
    const { trace } = this.store;
    if (this.traceSpan === null) return;
    this.traceSpan.selectAll('*').remove();
    if (trace === null) return;
    const x1 = this.x(trace.askedUs);
    const x2 = this.x(trace.endedUs);
    this.traceSpan
      .append('rect')
      .attr('x', x1)
      .attr('width', Math.max(2, x2 - x1))
      .attr('y', this.bottom)
      .attr('height', 4);
  }

  private listenToPointer(): void {
    const { store, svg } = this;
    const seek = (event: PointerEvent): void => {
      store.clock.setPlaying(false);
      store.moveTo(this.x.invert(pointer(event, svg.node())[0]));
    };
    let pressed: ShownFault | null = null;
    svg.on('pointerdown', (event: PointerEvent) => {
      if (event.button !== 0) return;
      svg.node()!.setPointerCapture(event.pointerId);
      pressed = faultUnder(event);
      seek(event);
    });
    svg.on('pointermove', (event: PointerEvent) => {
      if (svg.node()!.hasPointerCapture(event.pointerId)) {
        hideTip();
        // A drag that starts on a fault seeks instead of selecting the fault.
        if (event.movementX !== 0) pressed = null;
        seek(event);
      } else this.explain(event);
    });
    svg.on('click', () => {
      if (pressed !== null) store.select({ kind: 'fault', name: String(pressed.number) });
    });
    svg.on('pointerleave', hideTip);
  }

  private explain(event: PointerEvent): void {
    const [px, py] = pointer(event, this.svg.node());
    const timeUs = this.x.invert(px);
    const fault = faultUnder(event);
    const target = select<Element, EventMark>(event.target as Element);
    const change = target.classed('change') ? target.datum() : null;
    const bin = this.bins.find(({ fromUs, untilUs }) => timeUs >= fromUs && timeUs < untilUs);
    if (fault !== null) showTip(describeFault(fault, this.store.startUs), event);
    else if (change !== null) showTip(describeEvents(change), event);
    else if (bin !== undefined && py >= this.top && py <= this.bottom)
      showTip(describeBin(this.store, bin), event);
    else hideTip();
  }
}

function drawKey({ label, colour = '', path = 'M-4.5,-4.5H4.5V4.5H-4.5Z' }: LegendEntry): HTMLElement {
  const key = element('span', '');
  const symbol = select(key).append('svg').attr('viewBox', '-6 -6 12 12').attr('aria-hidden', 'true');
  symbol
    .append('path')
    .attr('d', path)
    .attr('fill-rule', 'evenodd')
    .style('fill', colour)
    .classed('band', label === 'fault');
  key.append(label);
  return key;
}

function faultUnder({ target }: PointerEvent): ShownFault | null {
  const band = select<Element, Band>(target as Element);
  return band.classed('band') ? band.datum().fault : null;
}

/** A label with the time of day is wider than the chart's margin, so its centre stays this far from the end, in px. */
const WIDE_LABEL_REACH = 20;

/** Draws a time axis. With `startedWallMs`, the labels also give the local time of day. */
export function drawAxis(
  parent: Layer,
  x: ScaleLinear<number, number>,
  bottom: number,
  startedWallMs?: number,
): void {
  const [fromUs, untilUs] = x.domain();
  const [left, right] = x.range();
  const pitchUs = niceSpanAbove(
    ((untilUs - fromUs) * TICK_PITCH * (startedWallMs === undefined ? 1 : 1.4)) / Math.max(1, right - left),
  );
  const ticks: number[] = [];
  for (let timeUs = Math.ceil(fromUs / pitchUs) * pitchUs; timeUs <= untilUs; timeUs += pitchUs)
    ticks.push(timeUs);
  parent.append('path').attr('d', `M${left},${bottom + 0.5}H${right}`);
  const tick = parent.selectAll('g').data(ticks).join('g');
  tick.attr('transform', (timeUs) => `translate(${x(timeUs).toFixed(1)},${bottom})`);
  tick.append('path').attr('d', 'M0,0V4');
  tick
    .append('text')
    .attr('y', 15)
    .attr('dx', (timeUs) =>
      startedWallMs === undefined ? null : Math.min(0, right - WIDE_LABEL_REACH - x(timeUs)),
    )
    .text((timeUs) => {
      if (startedWallMs === undefined) return formatClock(timeUs);
      return `${formatClock(timeUs)} (${new Date(startedWallMs + timeUs / 1_000).toTimeString().slice(0, 5)})`;
    });
}
