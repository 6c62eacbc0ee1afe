/** The charts of one aggregate run. */
import { groups, sum } from 'd3-array';
import type { Outcomes, VoteRecord } from '../../sim/aggregate/records.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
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
} from './chart.ts';
import { explainIncomes, hasIncomes } from './incomes.ts';
import { withMarkKey } from './mark-lanes.ts';
import type { Mark } from './marks.ts';
import {
  byMonth,
  drawLines,
  MAX_LINES,
  MONTH_CHART_HEIGHT,
  monthAxes,
  QUANTITIES,
  unitOf,
  type Quantity,
} from './months.ts';
import { ACCENT, EDGE, FAULT_COLOUR, INK, line, MUTED, node, text, type SvgNode } from './svg.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export interface AggregateRun extends AggregateResult {
  readonly kind: 'aggregate';
  readonly about: string;
  readonly marks: readonly Mark[];
  /** Set if the scenario has a row for each real member. Some cohorts then describe single members. */
  readonly isPersonal: boolean;
}

export function captionOfRun({ scenario, seed, digest }: AggregateRun): string {
  return `${scenario}, seed ${seed}, digest ${digest}`;
}

export function hasSubscribers({ months }: AggregateResult): boolean {
  return months.some(({ people }) => people > 0);
}

const LINE_CHARTS = {
  months: [' by month', 'The whole federation.'],
  runs: [' by month', 'The whole federation.'],
  clusters: [' by month and cluster', 'One line for each cluster.'],
  changes: [', B − A', 'The difference between the runs in each cluster.'],
};

/** Charts the first `MAX_LINES` series, which must be ordered by size. */
export function lineChart(
  { currency, marks }: Pick<AggregateRun, 'currency' | 'marks'>,
  quantity: Quantity,
  kind: keyof typeof LINE_CHARTS,
  series: readonly { readonly label: string; readonly values: readonly (number | null)[] }[],
): Chart {
  const { name, title, unit } = quantity;
  const axis = `${title.toLowerCase()}, ${kind === 'changes' && unit === '%' ? 'percentage points' : unitOf(quantity, currency)}`;
  const lines = series.slice(0, MAX_LINES).map(({ label, values }) => ({
    label,
    bands: values.map((one) => (one === null ? null : ([one, one, one] as const))),
  }));
  const [suffix, subtitle] = LINE_CHARTS[kind];
  const omitted = ` These are the ${MAX_LINES} largest of ${series.length}. The CSV file has all of them.`;
  return {
    name: `${kind}-${name}`,
    title: title + suffix,
    subtitle: subtitle + (series.length > MAX_LINES ? omitted : ''),
    draw: (width) => drawLines(lines, axis, width, undefined, marks),
    columns: [kind === 'runs' ? 'run' : 'cluster', 'month', unit === '%' ? `${name}_pct` : name],
    rows: series.flatMap(({ label, values }) => values.map((value, i) => [label, i + 1, value])),
  };
}

/** Returns a chart of the largest clusters, if there are several, and a chart of the whole federation. */
export function monthCharts(run: AggregateRun, at: number): Chart[] {
  const quantity = QUANTITIES[at];
  const clusters = groups(run.months, ({ cluster }) => cluster)
    .sort((a, b) => b[1][0].people - a[1][0].people)
    .map(([label, records]) => ({ label, values: byMonth(records, quantity) }));
  let total = lineChart(run, quantity, 'months', [
    { label: 'all clusters', values: byMonth(run.months, quantity) },
  ]);
  if (quantity.name === 'transfers')
    total = {
      ...total,
      subtitle: 'The whole federation. The sum is negative while unspent levy accumulates.',
    };
  return clusters.length < 2 ? [total] : [lineChart(run, quantity, 'clusters', clusters), total];
}

const SPLITS = {
  quintiles: { by: 'income', axis: 'income quintile (1 is the poorest)', column: 'quintile' },
  use: { by: 'use', axis: 'use quintile (1 wants the fewest requests)', column: 'use_quintile' },
};

/** Returns a ratio times `scale` for each quintile, over all clusters. It is null if the run lacks a field. */
export function byQuintile(
  { quintiles, cohorts }: AggregateResult,
  field: keyof Outcomes,
  per: keyof Outcomes,
  split: keyof typeof SPLITS = 'quintiles',
  scale = 100,
): (number | null)[] {
  return [1, 2, 3, 4, 5].map((rank) => {
    const own: Outcomes[] =
      split === 'use'
        ? cohorts.filter((one) => one.useQuintile === rank)
        : quintiles.filter((one) => one.quintile === rank);
    const whole = sum(own, (one) => one[per]);
    return whole === 0 ? null : (scale * sum(own, (one) => one[field])) / whole;
  });
}

export function hasUseSplit({ measurements }: AggregateResult): boolean {
  return measurements.some(({ metric }) => metric.name === 'light-use demand met, %');
}

/** The first three count everyone, and are also drawn by use. */
const QUINTILE_CHARTS = [
  ['demand-met', 'Demand met', 'answered', 'demand', 'Former subscribers count as unserved.'],
  ['surplus', 'Consumer surplus', 'surplus', 'personMonths', 'Per person and month, subscribed or not.'],
  ['subscribed', 'Still subscribed', 'subscribers', 'people', 'At the end of the run.'],
  ['served', 'Subscribers’ demand served', 'answered', 'wanted', 'Only the months with a subscription.'],
  ['burden', 'Share of income paid', 'paid', 'income', 'Only the months with a subscription.'],
] as const;

export function quintileCharts(run: AggregateRun): Chart[] {
  const splitsAt = (at: number) => [
    ...(hasIncomes(run) ? ['quintiles' as const] : []),
    ...(at < 3 && hasUseSplit(run) ? ['use' as const] : []),
  ];
  return QUINTILE_CHARTS.flatMap(([name, title, field, per, subtitle], at) =>
    splitsAt(at).flatMap((split): Chart[] => {
      const { by, axis, column } = SPLITS[split];
      const isMoney = name === 'surplus';
      const values = byQuintile(run, field, per, split, isMoney ? 1 : 100);
      const label = `${title.toLowerCase()}, ${isMoney ? run.currency : '%'}`;
      const chart: Chart = {
        name: `${split}-${name}`,
        title: `${title}, by ${by}`,
        subtitle: split === 'use' ? subtitle : `${subtitle} ${explainIncomes(run)}`,
        draw: (width) => drawBars(values, label, axis, width),
        columns: [column, isMoney ? name : `${name}_pct`],
        rows: values.map((value, i) => [i + 1, value]),
      };
      return values.every((one) => one === null) ? [] : [chart];
    }),
  );
}

function drawBars(values: readonly (number | null)[], title: string, axis: string, width: number): Drawing {
  const y = linearScale([0, ...values], 200, 40, 45);
  const left = marginOf(y);
  const step = (width - left) / values.length;
  const x = Object.assign((i: number) => left + (i + 0.5) * step, {
    ticks: values.map((_, value) => ({ value, label: String(value + 1) })),
  });
  const bars = values.flatMap((value, i) => [
    node('rect', {
      x: x(i) - step * 0.3,
      y: y(Math.max(0, value ?? 0)),
      width: step * 0.6,
      height: Math.abs(y(0) - y(value ?? 0)),
      fill: ACCENT,
    }),
    text(x(i), y(Math.max(0, value ?? 0)) - 5, value === null ? '–' : formatFigure(value), {
      'text-anchor': 'middle',
    }),
  ]);
  const nodes = [
    text(0, 12, clip(title, width), { fill: MUTED }),
    ...leftAxis(y, left, width),
    ...bars,
    ...bottomAxis(x, 200, [left, width], axis),
  ];
  const mark = (at: number, middle: number): SvgNode =>
    node('rect', { x: at - 5, y: middle - 5, width: 10, height: 10, fill: ACCENT });
  return withLegend(nodes, width, 200 + AXIS_HEIGHT, [{ label: 'all clusters', mark }]);
}

const MAX_DRAWN_VOTES = 2_000;

function voteMark(outcome: VoteRecord['outcome'], x: number, y: number): SvgNode {
  if (outcome === 'passed')
    return node('circle', { cx: x, cy: y, r: 4.5, fill: ACCENT, 'fill-opacity': 0.75 });
  const fill =
    outcome === 'rejected' ? { fill: FAULT_COLOUR, 'fill-opacity': 0.75 } : { fill: 'none', stroke: INK };
  return node('rect', { x: x - 4, y: y - 4, width: 8, height: 8, ...fill });
}

/** Returns null if no proposal got a yes or no vote. */
export function votesChart({ votes, months, marks, assembly }: AggregateRun): Chart | null {
  const voters = assembly === undefined ? 'operators' : 'voters';
  const counted = votes.filter(({ yes, no, wantedBy }) => yes + no > 0 && wantedBy !== null);
  if (counted.length === 0) return null;
  const drawn = counted.slice(0, MAX_DRAWN_VOTES);
  const others = marks.filter(({ kind }) => kind !== 'vote');
  const draw = (width: number): Drawing => {
    const last = Math.max(months.at(-1)?.month ?? 1, ...drawn.map(({ month }) => month));
    const { x, y, nodes } = monthAxes(last, [0, 100], 'in favour, %', width, others);
    for (const { month, yes, no, wantedBy, operators, outcome } of drawn) {
      const at = x(month);
      const cast = y((100 * yes) / (yes + no));
      const wanted = y((100 * wantedBy!) / operators);
      nodes.push(line(at, cast, at, wanted, EDGE, 2), line(at - 5, wanted, at + 5, wanted, MUTED, 2));
      nodes.push(voteMark(outcome, at, cast));
    }
    const outcomes = [...new Set(drawn.map(({ outcome }) => outcome))].sort();
    return withLegend(nodes, width, MONTH_CHART_HEIGHT, [
      ...outcomes.map((one) => ({ label: one, mark: voteMark.bind(null, one) })),
      {
        label: `${voters} privately in favour`,
        mark: (at, middle) => line(at - 5, middle, at + 5, middle, MUTED, 2),
      },
    ]);
  };
  return {
    name: 'votes',
    title: 'Votes in favour of each proposal',
    subtitle:
      `Yes votes as a share of yes and no votes, beside the share of all ${voters} who privately favour the proposal.` +
      (drawn.length < counted.length ? ` These are the first ${formatFigure(drawn.length)} votes.` : ''),
    draw: (width) => withMarkKey(draw(width), others),
    columns: ['month', 'body', 'proposal', 'outcome', 'yes', 'no', 'operators', 'wanted_by'],
    rows: counted.map((one) => [
      one.month,
      one.body,
      one.proposal,
      one.outcome,
      one.yes,
      one.no,
      one.operators,
      one.wantedBy,
    ]),
  };
}
