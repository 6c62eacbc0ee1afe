/** The explorer's charts: months over the baseline, gains and losses, and a metric across a slider's range. */
import {
  AXIS_HEIGHT,
  bottomAxis,
  clip,
  counted,
  leftAxis,
  linearScale,
  marginOf,
  widthOf,
  withLegend,
  type Chart,
  type Drawing,
  type LegendEntry,
} from '../figures/chart.ts';
import { combineMarks, commonMarks } from '../figures/mark-lanes.ts';
import type { Mark } from '../figures/marks.ts';
import { byMonth, drawLines, unitOf, type Band, type Line, type Quantity } from '../figures/months.ts';
import {
  ACCENT,
  FAULT_COLOUR,
  INK,
  line,
  MUTED,
  node,
  SERIES_COLOURS,
  text,
  through,
  type SvgNode,
} from '../figures/svg.ts';
import { bandOf, directionOf, formatGain, valueOf, type Gain } from './effects.ts';
import { nameMetric } from './findings.ts';
import {
  formatPosition,
  labelOfCluster,
  type ExploredRun,
  type PairedRuns,
  type Plan,
  type Scan,
} from './plan.ts';

const BAND_COLUMNS = ['mean', 'lowest', 'highest'];
const cellsOf = (band: Band | null): readonly (number | null)[] => band ?? [null, null, null];
const entryOf = (label: string, colour: string, width: number): LegendEntry => ({
  label,
  mark: (x, y) => line(x - 8, y, x + 8, y, colour, width),
});

/** Draws one cluster, or the whole federation. */
export function monthsChart(
  plan: Plan,
  { baseline, chosen }: PairedRuns,
  quantity: Quantity,
  cluster?: string,
): Chart {
  const lineOf = (label: string, runs: readonly ExploredRun[]): Line & { marks: Mark[] } => {
    const series = runs.map(({ months }) =>
      byMonth(
        months.filter((one) => one.cluster === (cluster ?? one.cluster)),
        quantity,
      ),
    );
    const length = Math.max(...series.map((one) => one.length));
    const marks = commonMarks(runs.map((run) => run.marks));
    return {
      label,
      marks,
      bands: Array.from({ length }, (_, i) => bandOf(series.map((one) => one[i] ?? null))),
    };
  };
  const lines = [
    lineOf('baseline', baseline),
    ...(chosen === baseline ? [] : [lineOf('your settings', chosen)]),
  ];
  const marks = combineMarks(lines);
  return {
    name: `months-${quantity.name}`,
    title: quantity.title,
    subtitle: `${cluster === undefined ? 'All clusters' : labelOfCluster(plan, cluster)}, mean of ${counted(chosen.length, 'run')}.`,
    draw: (width) => drawLines(lines, unitOf(quantity, plan.currency), width, 'range of the runs', marks),
    columns: ['settings', 'month', ...BAND_COLUMNS],
    rows: lines.flatMap(({ label, bands }) => bands.map((band, i) => [label, i + 1, ...cellsOf(band)])),
  };
}

const ROW = 26;
/** By the direction of the change, plus 1. */
const VERDICTS = [
  ['loses in every run', FAULT_COLOUR],
  ['no clear change', MUTED],
  ['gains in every run', ACCENT],
] as const;

export function gainsChart(by: string, subtitle: string, gains: readonly Gain[], currency: string): Chart {
  const draw = (width: number): Drawing => {
    const left = Math.min(0.45 * width, Math.max(...gains.map(({ label }) => widthOf(label))) + 8);
    const [right, bottom] = [width - 50, gains.length * ROW];
    const x = linearScale([0, ...gains.flatMap(({ band }) => band)], left, right, 40);
    const nodes = gains.flatMap(({ label, band }, i): SvgNode[] => {
      const y = (i + 0.5) * ROW;
      const [value, low, high] = band ?? [0, 0, 0];
      return [
        text(0, y + 4, clip(label, left)),
        line(x(0), y, x(value), y, VERDICTS[directionOf(band) + 1][1], 14),
        line(x(low), y, x(high), y, INK, 2),
        text(width, y + 4, formatGain(band), { 'text-anchor': 'end' }),
      ];
    });
    nodes.push(
      line(x(0), 0, x(0), bottom, MUTED),
      ...bottomAxis(x, bottom, [left, right], `${currency} a month`),
    );
    const legend = VERDICTS.map(([label, colour]) => entryOf(label, colour, 10));
    return withLegend(nodes, width, bottom + AXIS_HEIGHT, [...legend, entryOf('range of the runs', INK, 2)]);
  };
  return {
    name: `gains-by-${by}`,
    title: `Gain per person, by ${by}`,
    subtitle,
    draw,
    columns: ['group', ...BAND_COLUMNS],
    rows: gains.map(({ label, band }) => [label, ...cellsOf(band)]),
  };
}

const [TOP, BOTTOM] = [26, 190];

/** `position` is that of the scanned slider. Positions are evenly spaced, as on the slider. */
export function rangeChart({ control, runs }: Scan, name: string, position: number): Chart {
  const bands = runs.map((own) => bandOf(own.map((run) => valueOf(run, name))));
  const metric = runs.flat()[0]?.measurements.find((one) => one.metric.name === name)?.metric;
  const draw = (width: number): Drawing => {
    const y = linearScale(bands.flat(), BOTTOM, TOP, 45);
    const [left, right] = [marginOf(y), width - 20];
    const x = Object.assign((at: number) => left + (at / (bands.length - 1)) * (right - left), {
      ticks: bands.map((_, value) => ({ value, label: formatPosition(control, value) })),
    });
    const edge = (part: number): [number, number][] =>
      bands.flatMap((band, at): [number, number][] => (band === null ? [] : [[x(at), y(band[part])]]));
    const nodes = [
      text(0, 12, metric?.unit ?? '', { fill: MUTED }),
      ...leftAxis(y, left, right),
      ...bottomAxis(x, BOTTOM, [left, right], control.label),
      node('path', { d: through([...edge(1), ...edge(2).reverse()]), fill: MUTED, 'fill-opacity': 0.2 }),
      ...[control.baseline, position].map((at, i) =>
        line(x(at), TOP, x(at), BOTTOM, SERIES_COLOURS[i], 4 - 2 * i),
      ),
      node('path', { d: through(edge(0)), fill: 'none', stroke: INK }),
      ...edge(0).map(([cx, cy]) => node('circle', { cx, cy, r: 2.5, fill: INK })),
    ];
    const legend = ['baseline', 'your setting'].map((label, i) => entryOf(label, SERIES_COLOURS[i], 3));
    return withLegend(nodes, width, BOTTOM + AXIS_HEIGHT, [
      entryOf('mean and range of the runs', INK, 1),
      ...legend,
    ]);
  };
  const { title } = nameMetric(name);
  return {
    name: `range-${title.toLowerCase().replace(/\W+/g, '-')}`,
    title,
    subtitle: metric === undefined ? '' : `${metric.meaning}.`,
    draw,
    columns: [control.name, ...BAND_COLUMNS],
    rows: bands.map((band, at) => [control.values[at], ...cellsOf(band)]),
  };
}
