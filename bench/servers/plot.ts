/** Plots predicted against measured timings: one row of panels per run, and one dot per request. */
import { quantile } from '../../core/kernel/quantile.ts';
import { bottomAxis, leftAxis, linearScale, withLegend } from '../../viz/figures/chart.ts';
import {
  ACCENT,
  FAULT_COLOUR,
  line,
  MUTED,
  node,
  serialize,
  SURFACE,
  text,
  type SvgNode,
} from '../../viz/figures/svg.ts';
import { TIMINGS, type Replay } from './replay.ts';

const WIDTH = 780;
const SIDE = 190;
const COLUMN = 255;
const ROW = 290;
const MARGIN = 16;

export function plotReplays(runs: readonly Replay[]): string {
  const panels = runs.flatMap((run, row) => [
    text(0, row * ROW + 14, run.label, { 'font-size': 14, 'font-weight': 600 }),
    ...Object.keys(TIMINGS).flatMap((name, column) =>
      drawPanel(run, name, column * COLUMN + 34, row * ROW + 48),
    ),
  ]);
  const { height, nodes } = withLegend(panels, WIDTH, runs.length * ROW - 4, [
    { label: 'One request', mark: (x, y) => drawDots([[x, y]]) },
    { label: 'p50 and p95', mark: drawPercentile },
    { label: 'Exact prediction', mark: (x, y) => line(x - 7, y + 5, x + 7, y - 5, MUTED) },
  ]);
  const size = { width: WIDTH + MARGIN, height: height + 2 * MARGIN };
  const frame = {
    xmlns: 'http://www.w3.org/2000/svg',
    ...size,
    'font-family': 'sans-serif',
    'font-size': 12,
  };
  const content = node('g', { transform: `translate(${MARGIN},${MARGIN})` }, ...nodes);
  return serialize(node('svg', frame, node('rect', { ...size, fill: SURFACE }), content));
}

function drawPanel(run: Replay, name: string, left: number, top: number): SvgNode[] {
  const [measured, predicted] = [run.measured, run.predicted].map((all) => all.map(TIMINGS[name]));
  const right = left + SIDE;
  const bottom = top + SIDE;
  const values = [0, ...measured, ...predicted];
  const x = linearScale(values, left, right, 50);
  const y = linearScale(values, bottom, top, 50);
  return [
    text(left - 34, top - 12, `Predicted ${name}`, { fill: MUTED }),
    ...leftAxis(y, left, right),
    ...bottomAxis(x, bottom, [left, right], `Measured ${name}`),
    line(left, bottom, right, top, MUTED),
    drawDots(measured.map((time, i) => [x(time), y(predicted[i])])),
    ...[0.5, 0.95].map((share) =>
      drawPercentile(x(quantile(measured, share)), y(quantile(predicted, share))),
    ),
  ];
}

/** One path keeps the file small. */
function drawDots(points: readonly (readonly number[])[]): SvgNode {
  const d = points.map(([x, y]) => `M${x.toFixed(1)},${y.toFixed(1)}h0`).join('');
  return node('path', { d, stroke: ACCENT, 'stroke-width': 3, 'stroke-linecap': 'round', opacity: 0.6 });
}

function drawPercentile(cx: number, cy: number): SvgNode {
  return node('circle', { cx, cy, r: 5, fill: 'none', stroke: FAULT_COLOUR, 'stroke-width': 2 });
}
