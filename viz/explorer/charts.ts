/** The explorer's charts: months over the baseline, gains and losses, and a metric across a slider's range. */
import { mean, sum } from 'd3-array';
import type { MonthRecord } from '../../sim/aggregate/records.ts';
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
import {
  byMonth,
  denominatorOf,
  drawLines,
  findMonthlyShift,
  unitOf,
  type Band,
  type Line,
  type Quantity,
} from '../figures/months.ts';
import { noteShift } from '../figures/shifts.ts';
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
import { bandOf, directionOf, formatGain, metricOf, shiftOf, valueOf, type Gain } from './effects.ts';
import { nameMetric } from './findings.ts';
import {
  formatPosition,
  labelOfCluster,
  listValidRuns,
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

const SUBSCRIBED: Quantity = {
  name: 'subscribed',
  title: 'People subscribed',
  unit: '%',
  field: 'subscribers',
  per: 'people',
};
/** The share of everyone that a ratio covers, by the ratio's denominator. */
const COVERAGE = new Map<Quantity['per'], Quantity>([
  ['subscribers', SUBSCRIBED],
  ['wanted', SUBSCRIBED],
  ['sent', { name: 'sent', title: 'Demand sent', unit: '%', field: 'sent', per: 'demand' }],
]);

/** Draws one cluster, or the whole federation. A quantity that omits some people is followed by the share that it covers. */
export function monthsCharts(
  plan: Plan,
  runs: PairedRuns,
  quantities: readonly Quantity[],
  cluster?: string,
): Chart[] {
  const all = new Set(quantities.flatMap((one) => [one, COVERAGE.get(one.per) ?? one]));
  return [...all].map((one) => monthsChart(plan, runs, one, cluster));
}

/** Lists the clusters that close in any run, unless all do. Losing a dear cluster would look like a fall in bills. */
function listClosing({ clusters }: Plan, runs: readonly ExploredRun[]): string[] {
  const closures = runs.flatMap(({ events }) => events.filter(({ kind }) => kind === 'insolvent'));
  const closing = clusters.filter(({ name }) => closures.some(({ cluster }) => cluster === name));
  return closing.length === clusters.length ? [] : closing.map(({ name }) => name);
}

function monthsChart(
  plan: Plan,
  { baseline, chosen }: PairedRuns,
  quantity: Quantity,
  cluster?: string,
): Chart {
  const coverage = COVERAGE.get(quantity.per);
  const omitted =
    coverage === undefined || cluster !== undefined ? [] : listClosing(plan, [...baseline, ...chosen]);
  const isSelected = (one: MonthRecord): boolean => one.cluster === (cluster ?? one.cluster);
  const isDrawn = (one: MonthRecord): boolean => isSelected(one) && !omitted.includes(one.cluster);
  const lineOf = (label: string, runs: readonly ExploredRun[]): Line & { marks: Mark[] } => {
    const series = runs.map(({ months }) => byMonth(months.filter(isDrawn), quantity));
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
  const marks = combineMarks(lines, true);
  const shareOf = (runs: readonly ExploredRun[]): string => {
    const all = runs.flatMap(({ months }) => months.filter(isSelected));
    const share =
      sum(all.filter(isDrawn), (one) => one[coverage!.field]) / sum(all, (one) => one[coverage!.per!]);
    return `${Math.round(100 * share || 0)}\u00a0%`;
  };
  const scope = omitted.length === 0 ? 'All clusters' : 'Clusters that never close';
  const covers =
    coverage === undefined
      ? ''
      : ` Covers ${shareOf(chosen)} of ${coverage.per}${chosen === baseline ? '' : ` (baseline ${shareOf(baseline)})`}.`;
  const denominators = [baseline, chosen].map((runs) =>
    mean(runs, ({ months }) => denominatorOf(months.filter(isDrawn), quantity)),
  );
  return noteShift(findMonthlyShift(quantity, denominators), {
    name: `months-${quantity.name}`,
    title: quantity.title,
    subtitle: `${cluster === undefined ? scope : labelOfCluster(plan, cluster)}, mean of ${counted(chosen.length, 'run')}.${covers}`,
    draw: (width) => drawLines(lines, unitOf(quantity, plan.currency), width, 'range of the runs', marks),
    columns: ['settings', 'month', ...BAND_COLUMNS],
    rows: lines.flatMap(({ label, bands }) => bands.map((band, i) => [label, i + 1, ...cellsOf(band)])),
  });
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
    const right = width - 50;
    const bottom = gains.length * ROW;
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

const TOP = 26;
const BOTTOM = 190;

/** `position` is that of the scanned slider. Positions are evenly spaced, as on the slider. */
export function rangeChart(scan: Scan, name: string, position: number): Chart {
  const { control } = scan;
  const runs = listValidRuns(scan);
  const bands = runs.map((own) => bandOf(own.map((run) => valueOf(run, name))));
  const metric = metricOf(runs.flat(), name);
  const draw = (width: number): Drawing => {
    const y = linearScale(bands.flat(), BOTTOM, TOP, 45);
    const left = marginOf(y);
    const right = width - 20;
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
  return noteShift(shiftOf(runs, name), {
    name: `range-${title.toLowerCase().replace(/\W+/g, '-')}`,
    title,
    subtitle: metric === undefined ? '' : `${metric.meaning}.`,
    draw,
    columns: [control.name, ...BAND_COLUMNS],
    rows: bands.map((band, at) => [control.values[at], ...cellsOf(band)]),
  });
}
