/** For a study with many variants: a scatter plot of a metric against each factor, strongest first. */
import { groups, mean } from 'd3-array';
import { parseDuration } from '../../formats/units.ts';
import { labelOf } from '../../sim/study/metric.ts';
import {
  AXIS_HEIGHT,
  bottomAxis,
  clip,
  leftAxis,
  linearScale,
  marginOf,
  withLegend,
  type Chart,
  type Drawing,
  type Scale,
} from './chart.ts';
import { cellOf } from './heat-map.ts';
import type { Factor, StudyData } from './study-data.ts';
import { ACCENT, INK, line, MUTED, node, text, through, type SvgNode } from './svg.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

const MAX_PANELS = 12;
/** The trend line joins the means of at most this number of groups of variants. */
const BINS = 8;
const PLOT_HEIGHT = 170;

interface Panel {
  readonly factor: Factor;
  /** The unit of a numeric factor, or null if the values are categories. */
  readonly unit: string | null;
  readonly points: readonly { readonly variant: number; readonly x: number; readonly y: number }[];
  readonly correlation: number | null;
}

/** Returns a position for each value of a factor. Categories get their index and no unit. */
function positionsOf({ levels }: Factor): [positions: number[], unit: string | null] {
  const parts = levels.map(({ value }) => /^([-+]?\d*\.?\d+(?:e[-+]?\d+)?)\s*(\D*)$/i.exec(value));
  if (parts.every((one) => one !== null && one[2] === parts[0]![2]))
    return [parts.map((one) => Number(one![1])), parts[0]![2]];
  const durations = levels.map(({ value }) => parseDuration(value));
  if (durations.every((one) => one !== null)) return [durations.map((us) => us / 1_000_000), 's'];
  return [[...levels.keys()], null];
}

/** Equal values get the mean of their ranks. */
function ranksOf(values: readonly number[]): number[] {
  const sorted = values.toSorted((a, b) => a - b);
  const last = new Map(sorted.map((value, i) => [value, i]));
  const first = new Map(sorted.map((value, i) => [value, i] as const).reverse());
  return values.map((value) => (first.get(value)! + last.get(value)!) / 2);
}

/** Returns Spearman's rank correlation, or null if either list is constant. */
export function rankCorrelation(xs: readonly number[], ys: readonly number[]): number | null {
  const [a, b] = [xs, ys].map((values) => ranksOf(values).map((rank) => rank - (values.length - 1) / 2));
  const dot = (one: number[], other: number[]): number => one.reduce((sum, x, i) => sum + x * other[i], 0);
  const norm = Math.sqrt(dot(a, a) * dot(b, b));
  return norm === 0 ? null : dot(a, b) / norm;
}

export function factorsChart(study: StudyData, metric: number): Chart {
  const { factors, variants } = study;
  const panels = factors.map((factor, at): Panel => {
    const [positions, unit] = positionsOf(factor);
    const points = variants.flatMap(({ levels, means, isInvalid }, variant) =>
      isInvalid || means[metric] === null
        ? []
        : [{ variant, x: positions[levels[at]], y: means[metric].mean }],
    );
    const xs = points.map(({ x }) => x);
    const ys = points.map(({ y }) => y);
    return { factor, unit, points, correlation: unit === null ? null : rankCorrelation(xs, ys) };
  });
  panels.sort((a, b) => Math.abs(b.correlation ?? 0) - Math.abs(a.correlation ?? 0));
  const name = labelOf(study.metrics[metric]);
  return {
    name: 'factors',
    title: `${name}: relation to each factor`,
    subtitle:
      `Each panel shows ${formatFigure(variants.length)} variants, in which the other factors also vary. ρ is Spearman's ` +
      'rank correlation. It is not a test, and it misses interactions and effects that change direction.' +
      (panels.length > MAX_PANELS
        ? ` These are the ${MAX_PANELS} strongest of ${panels.length} factors.`
        : ''),
    draw: (width) => drawPanels(study, name, panels.slice(0, MAX_PANELS), width),
    columns: ['variant', ...factors.map(({ path }) => path), 'mean', 'low', 'high', 'runs'],
    rows: variants.map(({ label, levels, means }) => [
      label,
      ...factors.map((factor, i) => cellOf(factor.levels[levels[i]].value)),
      means[metric]?.mean ?? null,
      ...(means[metric]?.interval ?? [null, null]),
      means[metric]?.count ?? 0,
    ]),
  };
}

function scaleOf({ factor, unit, points }: Panel, left: number, right: number): Scale {
  const positions = points.map(({ x }) => x);
  if (unit !== null) return linearScale(positions, left, right, 70);
  const step = (right - left) / factor.levels.length;
  const ticks = factor.levels.map(({ label }, value) => ({ value, label: clip(label, Math.max(60, step)) }));
  return Object.assign((value: number) => left + (value + 0.5) * step, { ticks });
}

function trendOf({ points, unit }: Panel): [number, number][] {
  const sorted = points.toSorted((a, b) => a.x - b.x);
  const byValue = groups(sorted, ({ x }) => x);
  const bins =
    unit === null || byValue.length <= 2 * BINS
      ? byValue
      : groups(sorted, (_, i) => Math.floor((i * BINS) / sorted.length));
  return bins.map(([, bin]) => [mean(bin, ({ x }) => x)!, mean(bin, ({ y }) => y)!]);
}

function drawPanels(study: StudyData, name: string, panels: readonly Panel[], width: number): Drawing {
  const most = Math.max(1, Math.floor(width / 300));
  const perRow = Math.ceil(panels.length / Math.ceil(panels.length / most));
  const panelWidth = width / perRow;
  const panelHeight = 28 + PLOT_HEIGHT + AXIS_HEIGHT + 10;
  const dot = (cx: number, cy: number): SvgNode =>
    node('circle', { cx, cy, r: 3, fill: ACCENT, 'fill-opacity': 0.45 });
  const nodes: SvgNode[] = [];
  for (const [group, panel] of panels.entries()) {
    const { factor, unit, points, correlation } = panel;
    const start = (group % perRow) * panelWidth;
    const top = Math.floor(group / perRow) * panelHeight + 28;
    const values = points.map((point) => point.y);
    const y = linearScale(values, top + PLOT_HEIGHT, top, 45);
    const left = start + marginOf(y);
    const right = start + panelWidth - 22;
    const x = scaleOf(panel, left + 6, right);
    const title = unit === null || unit === '' ? factor.label : `${factor.label}, ${unit}`;
    const rho = correlation === null ? '' : `ρ = ${correlation.toFixed(2).replace('-', '−')}`;
    nodes.push(
      text(start, top - 12, clip(name, panelWidth - 100), { fill: MUTED }),
      text(right, top - 12, rho, { 'text-anchor': 'end', 'font-weight': 600 }),
      ...leftAxis(y, left, right),
      ...bottomAxis(x, top + PLOT_HEIGHT, [left, right], title),
    );
    for (const { variant, ...point } of points) {
      const { label, levels } = study.variants[variant];
      const value = factor.levels[levels[study.factors.indexOf(factor)]].label;
      const described = `${label} (${factor.label} = ${value}): mean ${formatFigure(point.y)}; first seed`;
      const target = { variant, run: 0, label: described, group, order: point.x };
      nodes.push({ ...dot(x(point.x), y(point.y)), target });
    }
    const trend = through(trendOf(panel).map(([one, other]) => [x(one), y(other)]));
    nodes.push(node('path', { d: trend, fill: 'none', stroke: INK, 'stroke-width': 2 }));
  }
  return withLegend(nodes, width, Math.ceil(panels.length / perRow) * panelHeight - 10, [
    { label: "one variant's mean across seeds", mark: dot },
    { label: 'mean of variants with similar values', mark: (x, y) => line(x - 8, y, x + 8, y, INK, 2) },
  ]);
}
