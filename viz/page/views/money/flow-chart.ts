import { area, curveBumpX, select } from 'd3';
import { formatMoney } from '../../../words/money.ts';
import type { ChartData } from '../../download/downloads.ts';
import type { LegendEntry } from '../../download/standalone-svg.ts';
import { widthOf } from '../../text-width.ts';
import { amountAt, FLOW_BOXES, type Flow, type FlowBox } from './flows.ts';

/** Width of a box in the diagram, in px. */
const WIDTH = 12;
/** Height reserved above each box for its label and amount, in px. */
const LABEL = 34;
/** The least height that the labels of a column leave for its boxes, in px. */
const MIN_FLOW_HEIGHT = 60;
const LINE = 14;
const FONT_SIZE = 12;
const LAST = Math.max(...FLOW_BOXES.map(({ column }) => column));

interface Box extends FlowBox {
  readonly micros: number;
  readonly x: number;
  readonly y: number;
  /** The height already used by flows on each side of the box. */
  left: number;
  right: number;
}

/** Draws a Sankey diagram, in which a flow's thickness is proportional to its amount. */
export function drawFlows(svg: SVGSVGElement, flows: readonly Flow[], about: string): void {
  const columns = FLOW_BOXES.filter(({ id }) => amountAt(flows, id) > 0).map(({ column }) => column);
  const most = Math.max(0, ...columns.map((one) => columns.filter((other) => other === one).length));
  svg.style.minHeight = `${most * LABEL + MIN_FLOW_HEIGHT}px`;
  const { width, height } = svg.getBoundingClientRect();
  const root = select(svg).attr('viewBox', `0 0 ${width} ${height}`).attr('aria-label', about);
  root.selectAll('*').remove();
  if (flows.length === 0) root.append('text').attr('y', LINE).text('Nothing was charged, paid or spent.');
  const [boxes, scale] = layOut(flows, width, height);
  const thicknessOf = (micros: number): number => Math.max(1, micros * scale);
  const ribbon = area<readonly [x: number, y: number]>()
    .x(([x]) => x)
    .y0(([, y]) => y)
    .curve(curveBumpX);
  for (const { from, to, micros } of flows) {
    const source = boxes.get(from)!;
    const target = boxes.get(to)!;
    const thickness = thicknessOf(micros);
    const ends = [
      [source.x + WIDTH, source.y + source.right],
      [target.x, target.y + target.left],
    ] as const;
    root
      .append('path')
      .attr('class', `flow to-${to}`)
      .attr('d', ribbon.y1(([, y]) => y + thickness)(ends));
    source.right += micros * scale;
    target.left += micros * scale;
  }
  // An outer label and half of the next, centred one share the distance between two columns.
  const roomForLabel = ((width - WIDTH) / LAST) * 0.66;
  for (const { id, label, column, micros, x, y } of boxes.values()) {
    root
      .append('rect')
      .attr('class', `place at-${id}`)
      .attr('x', x)
      .attr('y', y)
      .attr('width', WIDTH)
      .attr('height', thicknessOf(micros));
    // On a phone, a long label is set smaller, so that it does not touch the label in the next column.
    const size = Math.min(FONT_SIZE, (FONT_SIZE * roomForLabel) / widthOf(label, FONT_SIZE));
    const text = root
      .append('text')
      .style('font-size', `${size.toFixed(1)}px`)
      .attr('text-anchor', column === 0 ? 'start' : column === LAST ? 'end' : 'middle');
    const at = column === 0 ? x : column === LAST ? x + WIDTH : x + WIDTH / 2;
    for (const [i, line] of [label, formatMoney(micros)].entries())
      text
        .append('tspan')
        .attr('x', at)
        .attr('y', y - 5 - LINE * (1 - i))
        .text(line);
  }
}

/** Returns the boxes and the scale (px per millionth of the currency) at which the fullest column fits. */
function layOut(flows: readonly Flow[], width: number, height: number): [Map<string, Box>, number] {
  const used = FLOW_BOXES.map((place) => ({ ...place, micros: amountAt(flows, place.id) })).filter(
    ({ micros }) => micros > 0,
  );
  const columns = Array.from({ length: LAST + 1 }, (_, i) => used.filter(({ column }) => column === i));
  const scales = columns.map((places) => {
    const micros = places.reduce((sum, place) => sum + place.micros, 0);
    return Math.max(1, height - 2 - LABEL * places.length) / micros;
  });
  const scale = Math.min(...scales);
  const boxes = new Map<string, Box>();
  for (const places of columns) {
    let y = 0;
    for (const place of places) {
      y += LABEL;
      const x = (place.column * (width - WIDTH)) / LAST;
      boxes.set(place.id, { ...place, x, y, left: 0, right: 0 });
      y += place.micros * scale;
    }
  }
  return [boxes, scale];
}

export const FLOW_LEGEND: readonly LegendEntry[] = [
  { label: 'income and local spending', colour: 'var(--series-cluster)' },
  { label: 'unpaid bills and shortfalls', colour: 'var(--series-overloaded)' },
  { label: 'rebates', colour: 'var(--series-pod-read)' },
  { label: 'savings', colour: 'var(--link)' },
  { label: 'paid to peers or abroad', colour: 'var(--series-cluster-unreachable)' },
];

export function flowData(flows: readonly Flow[], currency: string): ChartData {
  const labelOf = (id: string): string => FLOW_BOXES.find((place) => place.id === id)!.label;
  return {
    columns: ['from', 'to', 'description', 'amount', 'currency'],
    rows: flows.map(({ from, to, means, micros }) => [
      labelOf(from),
      labelOf(to),
      means,
      micros / 1e6,
      currency,
    ]),
  };
}
