/** The monthly quantities of aggregate runs, and their line chart. */
import { extent, max } from 'd3-array';
import type { MonthRecord } from '../../sim/aggregate/records.ts';
import { findShift, type Shift } from '../../sim/study/denominators.ts';
import {
  AXIS_HEIGHT,
  bottomAxis,
  clip,
  leftAxis,
  linearScale,
  marginOf,
  withLegend,
  type Drawing,
  type LegendEntry,
  type Scale,
} from './chart.ts';
import { drawLanes, LANE_HEIGHT, lanesOf, withMarkKey } from './mark-lanes.ts';
import type { Mark } from './marks.ts';
import { line, MUTED, node, SERIES_COLOURS, text, through, type SvgNode } from './svg.ts';

type Field = Exclude<keyof MonthRecord, 'cluster' | 'tariff' | 'month' | 'status'>;

const DENOMINATOR_NAMES = {
  demand: 'monthly requests demanded',
  sent: 'monthly requests sent',
  wanted: 'monthly requests wanted',
  spent: 'monthly spending',
  subscribers: 'subscribers',
  people: 'people',
} as const;

export interface Quantity {
  readonly name: string;
  readonly title: string;
  readonly unit: '%' | 'money' | 'people' | 'nodes';
  readonly field: Field;
  /** Fields to subtract. */
  readonly less?: readonly Field[];
  /** Set for a level at the end of the month, which cannot be summed over months. */
  readonly isBalance?: true;
  /** The denominator of a ratio. */
  readonly per?: keyof typeof DENOMINATOR_NAMES;
}

export const QUANTITIES: readonly Quantity[] = [
  { name: 'demand-met', title: 'Demand met', unit: '%', field: 'answered', per: 'demand' },
  { name: 'answered', title: 'Requests answered', unit: '%', field: 'answered', per: 'sent' },
  { name: 'served', title: 'Subscribers’ demand served', unit: '%', field: 'answered', per: 'wanted' },
  { name: 'subscribers', title: 'Subscribers', unit: 'people', field: 'subscribers', isBalance: true },
  { name: 'bill', title: 'Mean monthly bill', unit: 'money', field: 'charged', per: 'subscribers' },
  { name: 'surplus', title: 'Consumer surplus per person', unit: 'money', field: 'surplus', per: 'people' },
  { name: 'revenue', title: 'Revenue from subscribers', unit: 'money', field: 'revenue' },
  { name: 'spent', title: 'Spending', unit: 'money', field: 'spent' },
  { name: 'cash', title: 'Cash', unit: 'money', field: 'cash', isBalance: true },
  { name: 'debt', title: 'Unpaid bills', unit: 'money', field: 'debt', isBalance: true },
  { name: 'nodes', title: 'Compute nodes', unit: 'nodes', field: 'nodes', isBalance: true },
  { name: 'levy', title: 'Levy received', unit: 'money', field: 'levyReceived' },
  {
    name: 'levy-share',
    title: 'Spending covered by the levy',
    unit: '%',
    field: 'levyReceived',
    per: 'spent',
  },
  {
    name: 'transfers',
    title: 'Net transfers received',
    unit: 'money',
    field: 'fromOthers',
    less: ['levy', 'toOthers'],
  },
  { name: 'levy-fund', title: 'Unspent levy', unit: 'money', field: 'levyFund', isBalance: true },
  { name: 'owed', title: 'Debt to other clusters', unit: 'money', field: 'owed', isBalance: true },
];

export function unitOf({ unit }: Quantity, currency: string): string {
  return unit === 'money' ? currency : unit;
}

/** Returns a quantity for each month, summed over the clusters in `records`. A ratio without a denominator is null. */
export function byMonth(
  records: readonly MonthRecord[],
  { field, less = [], per, unit }: Quantity,
): (number | null)[] {
  const sums: [number, number][] = [];
  for (const record of records) {
    const sum = (sums[record.month - 1] ??= [0, 0]);
    sum[0] += less.reduce((rest, one) => rest - record[one], record[field]);
    if (per !== undefined) sum[1] += record[per];
  }
  return Array.from(sums, (sum: [number, number] | undefined) => {
    // The sum is NaN if the run did not record a field.
    if (sum === undefined || Number.isNaN(sum[0] + sum[1])) return null;
    if (per === undefined) return sum[0];
    return sum[1] === 0 ? null : ((unit === '%' ? 100 : 1) * sum[0]) / sum[1];
  });
}

/** Returns a ratio's mean monthly denominator in one run, or null if the quantity is no ratio or was not recorded. */
export function denominatorOf(records: readonly MonthRecord[], { per }: Quantity): number | null {
  if (per === undefined || records[0]?.[per] === undefined) return null;
  return records.reduce((all, one) => all + one[per], 0) / max(records, ({ month }) => month)!;
}

export function findMonthlyShift(
  { per }: Quantity,
  denominators: readonly (number | null | undefined)[],
): Shift | undefined {
  return per && findShift(DENOMINATOR_NAMES[per], denominators);
}

/** A month's value, and the limits of the band around it. */
export type Band = readonly [value: number, low: number, high: number];

export interface Line {
  readonly label: string;
  /** By month. */
  readonly bands: readonly (Band | null)[];
}

export const MAX_LINES = SERIES_COLOURS.length;
const TOP = 26;
const BOTTOM = 232;
export const MONTH_CHART_HEIGHT = BOTTOM + AXIS_HEIGHT;

/** Draws the axes of a chart over months. */
export function monthAxes(
  months: number,
  values: Iterable<number | null>,
  title: string,
  width: number,
  marks: readonly Mark[] = [],
): { readonly x: Scale; readonly y: Scale; readonly nodes: SvgNode[] } {
  const [low = 0, high = 0] = extent(values, (one) => one);
  // A flat line gets an axis from zero. A margin around it would magnify noise, and could exceed 100 %.
  const isFlat = high - low <= Math.abs(high) / 1_000;
  const y = linearScale(
    [low, high, isFlat ? 0 : null],
    BOTTOM,
    TOP + lanesOf(marks).length * LANE_HEIGHT,
    50,
  );
  const left = marginOf(y);
  const right = width - 16;
  const least = (months * 45) / (right - left);
  const step = [1, 3, 6, 12, 24, 60, 120].find((one) => one >= least) ?? 120 * Math.ceil(least / 120);
  const ticks = Array.from({ length: Math.floor(months / step) + 1 }, (_, i) => i * step);
  const x = Object.assign((month: number) => left + (month / months) * (right - left), {
    ticks: ticks.map((value) => ({ value, label: String(value) })),
  });
  const nodes = [
    text(0, 12, clip(title, width), { fill: MUTED }),
    ...leftAxis(y, left, right),
    ...bottomAxis(x, BOTTOM, [left, right], 'month'),
    ...drawLanes(marks, x, right, TOP, BOTTOM),
  ];
  return { x, y, nodes };
}

/** Splits a line at its missing months. */
function segmentsOf({ bands }: Line): (readonly [month: number, band: Band])[][] {
  const segments: (readonly [number, Band])[][] = [[]];
  for (const [i, band] of bands.entries())
    if (band === null) segments.push([]);
    else segments.at(-1)!.push([i + 1, band]);
  return segments.filter(({ length }) => length > 0);
}

/** Draws up to `MAX_LINES` lines. `band` describes the bands in the legend, if there are any. */
export function drawLines(
  lines: readonly Line[],
  title: string,
  width: number,
  band?: string,
  marks: readonly Mark[] = [],
): Drawing {
  const months = Math.max(1, ...lines.map(({ bands }) => bands.length));
  const values = lines.flatMap(({ bands }) => bands.flat());
  const { x, y, nodes } = monthAxes(months, values, title, width, marks);
  if (values.every((one) => one === null))
    return { width, height: TOP, nodes: [text(0, 12, 'No values were recorded.', { fill: MUTED })] };
  const strokes: SvgNode[] = [];
  const legend: LegendEntry[] = [];
  for (const [i, one] of lines.entries()) {
    const colour = SERIES_COLOURS[i];
    for (const segment of segmentsOf(one)) {
      const edge = (part: number): [number, number][] => segment.map(([at, own]) => [x(at), y(own[part])]);
      const outline = `${through([...edge(1), ...edge(2).reverse()])}Z`;
      if (band !== undefined) nodes.push(node('path', { d: outline, fill: colour, 'fill-opacity': 0.22 }));
      // With round caps, `h0` makes a single month visible as a dot.
      const style = { stroke: colour, 'stroke-width': segment.length > 1 ? 2 : 6, 'stroke-linecap': 'round' };
      strokes.push(node('path', { d: `${through(edge(0))}h0`, fill: 'none', ...style }));
    }
    legend.push({ label: one.label, mark: (at, middle) => line(at - 8, middle, at + 8, middle, colour, 3) });
  }
  const box = { width: 16, height: 10, fill: MUTED, 'fill-opacity': 0.3 };
  if (band !== undefined)
    legend.push({ label: band, mark: (at, middle) => node('rect', { x: at - 8, y: middle - 5, ...box }) });
  return withMarkKey(withLegend([...nodes, ...strokes], width, MONTH_CHART_HEIGHT, legend), marks);
}
