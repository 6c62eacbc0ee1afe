/** Charts with a row for each variant: its mean or its difference from the baseline, with a dot for each seed. */
import { labelOf, type Metric } from '../../sim/study/metric.ts';
import {
  AXIS_HEIGHT,
  bottomAxis,
  clip,
  counted,
  formatSigned,
  LINE_HEIGHT,
  linearScale,
  widthOf,
  withLegend,
  wrap,
  type Cell,
  type Chart,
  type Drawing,
  type LegendEntry,
} from './chart.ts';
import { MAX_ROWS, type Effect, type Mean, type RunData, type StudyData } from './study-data.ts';
import {
  ACCENT,
  EDGE,
  FAULT_COLOUR,
  INK,
  line,
  MUTED,
  node,
  SURFACE,
  text,
  through,
  type SvgNode,
} from './svg.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export interface Row {
  readonly variant: number;
  readonly label: string;
  readonly estimate: Mean | null;
  readonly note: string;
  readonly isFilled: boolean;
  /** Set if the row is the study's answer. */
  readonly isChosen?: boolean;
  /** The value of each of the variant's runs. */
  readonly values: readonly (number | null)[];
}

export function formatMean(one: Mean | null, format = formatFigure): string {
  if (one === null) return 'no value';
  const { mean, interval, count } = one;
  if (interval === null) return `${format(mean)} (${count === 1 ? 'one run' : 'all runs agree'})`;
  return `${format(mean)} [${interval.map(formatFigure).join(', ')}]`;
}

export function formatP(p: number): string {
  return p < 0.001 ? '< 0.001' : p.toFixed(3);
}

function formatEffect(effect: Effect | null): string {
  const size = formatMean(effect, formatSigned);
  if (effect === null || effect.p === null) return size;
  if (effect.adjustedP === null) return `${size}, not tested`;
  const p = formatP(effect.adjustedP);
  return `${size}, p ${p.startsWith('<') ? p : `= ${p}`}${effect.isSignificant ? ' *' : ''}`;
}

/** Returns the variants to draw: all of them, or those with the lowest and the highest values. */
function choose(indexes: number[], valueOf: (i: number) => number | undefined): [number[], string] {
  if (indexes.length <= MAX_ROWS) return [indexes, ''];
  const sorted = indexes.filter((i) => valueOf(i) !== undefined).sort((a, b) => valueOf(b)! - valueOf(a)!);
  if (sorted.length <= 12) return [sorted, ''];
  const note = ` These are the 6 highest and the 6 lowest of ${formatFigure(sorted.length)} variants, so chance exaggerates them.`;
  return [[...sorted.slice(0, 6), ...sorted.slice(-6)], note];
}

/** Explains wide intervals and missing dots. */
export function caveatsOf({ variants, seeds, done, total }: StudyData, rows: readonly Row[]): string {
  const isBounded = rows.some(({ estimate }) => estimate?.method === 'bounded' && estimate.interval !== null);
  const shown = Math.max(...variants.map(({ runs }) => runs.length));
  const isCut = done === total && shown < seeds.to - seeds.from + 1;
  return (
    (isBounded ? ' Distribution-free intervals are wide, because they allow for rare extreme runs.' : '') +
    (isCut ? ` The dots show only the first ${shown === 1 ? 'seed' : `${shown} seeds`}.` : '')
  );
}

export const COLUMNS = ['variant', 'kind', 'seed', 'run', 'value', 'low', 'high', 'runs', 'method'];

export function cellsOf(
  study: StudyData,
  { variant, estimate, values }: Row,
  more: readonly Cell[] = [],
): Cell[][] {
  const { label, runs } = study.variants[variant];
  const [low, high] = estimate?.interval ?? [null, null];
  const { mean = null, count = 0, method = null } = estimate ?? {};
  const empty = [null, null, null, null, ...more.map(() => null)];
  return [
    [label, 'mean', null, null, mean, low, high, count, method, ...more],
    ...runs.map(({ seed, run }, i) => [label, 'run', seed, run, values[i], ...empty]),
  ];
}

export function meansChart(study: StudyData, metric: number): Chart {
  const { variants } = study;
  const [shown, note] = choose([...variants.keys()], (i) =>
    variants[i].isInvalid ? undefined : variants[i].means[metric]?.mean,
  );
  const rows = shown.map((variant): Row => {
    const { label, means, runs } = variants[variant];
    const values = runs.map((run) => run.values[metric]);
    return {
      variant,
      label,
      estimate: means[metric],
      note: formatMean(means[metric]),
      isFilled: !variants[variant].isInvalid,
      values,
    };
  });
  const name = labelOf(study.metrics[metric]);
  const legend = [{ label: 'mean', mark: (x: number, y: number) => diamond(x, y, true) }];
  return {
    name: 'means',
    title: `${name}: ${variants.length === 1 ? 'mean across seeds' : 'mean of each variant'}`,
    subtitle: `Means with 95 % confidence intervals.${note}${caveatsOf(study, rows)}`,
    draw: (width) => drawRows(study, rows, width, { axis: name, legend, dot: 'one seed' }),
    columns: COLUMNS,
    rows: rows.flatMap((row) => cellsOf(study, row)),
  };
}

/** Returns null if no variant has a baseline. */
export function effectsChart(study: StudyData, metric: number): Chart | null {
  const { variants, factors, isDesign, comparisons } = study;
  const compared = [...variants.keys()].filter((i) => variants[i].base !== null);
  // A baseline without a value leaves no difference to draw.
  if (compared.every((i) => variants[i].effects[metric] === null)) return null;
  const [shown, note] = choose(compared, (i) => variants[i].effects[metric]?.mean);
  const rows = shown.map((variant): Row => {
    const { label, effects, runs, base } = variants[variant];
    const before = new Map(variants[base!].runs.map(({ seed, values }) => [seed, values[metric]]));
    const values = runs.map(({ seed, values: own }) => {
      const other = before.get(seed) ?? null;
      return other === null || own[metric] === null ? null : Number((own[metric] - other).toPrecision(7));
    });
    const estimate = effects[metric];
    const isFilled = estimate?.isSignificant === true;
    if (variants[variant].isInvalid ?? variants[base!].isInvalid)
      return { variant, label, estimate, note: 'withheld', isFilled, values: runs.map(() => null) };
    return { variant, label, estimate, note: formatEffect(estimate), isFilled, values };
  });
  const baseline =
    isDesign || factors.length < 2
      ? variants[0].label
      : `${factors[0].label} = ${factors[0].levels[0].label}, with the other settings equal`;
  const name = labelOf(study.metrics[metric]);
  const legend = [true, false].map((isFilled) => ({
    label: isFilled ? 'significant (*)' : 'not significant, or not tested',
    mark: (x: number, y: number) => diamond(x, y, isFilled),
  }));
  const axis = describeDifference(study.metrics[metric]);
  return {
    name: 'effects',
    title: `${name}: difference from the baseline`,
    subtitle:
      `Baseline: ${baseline}. Runs are paired by seed. The p-values are adjusted for ` +
      `${counted(comparisons.count, 'test')}; the intervals are not.${note}${caveatsOf(study, rows)}`,
    draw: (width) => drawRows(study, rows, width, { axis, legend, dot: 'one pair of runs', hasZero: true }),
    columns: [...COLUMNS, 'baseline', 'p', 'p_adjusted', 'is_significant'],
    rows: rows.flatMap((row) => {
      const { base, effects } = variants[row.variant];
      const { p = null, adjustedP = null, isSignificant = null } = effects[metric] ?? {};
      return cellsOf(study, row, [variants[base!].label, p, adjustedP, isSignificant]);
    }),
  };
}

function describeDifference({ unit }: Metric): string {
  return unit === '' ? 'difference' : `difference, ${unit === '%' ? 'percentage points' : unit}`;
}

export function diamond(x: number, y: number, isFilled: boolean): SvgNode {
  const corners = through([
    [x - 5.5, y],
    [x, y - 5.5],
    [x + 5.5, y],
    [x, y + 5.5],
  ]);
  return node('path', { d: `${corners}Z`, fill: isFilled ? INK : SURFACE, stroke: INK, 'stroke-width': 1.5 });
}

/** Draws a run as a dot, or as a square if it did not pass. */
function runMark(x: number, y: number, isPassed: boolean): SvgNode {
  return isPassed
    ? node('circle', { cx: x, cy: y, r: 3.5, fill: ACCENT, 'fill-opacity': 0.6 })
    : node('rect', { x: x - 3.5, y: y - 3.5, width: 7, height: 7, fill: FAULT_COLOUR, 'fill-opacity': 0.8 });
}

interface Style {
  readonly axis: string;
  readonly legend: readonly LegendEntry[];
  readonly dot: string;
  readonly hasZero?: boolean;
  /** A value that is drawn as a line through all rows. */
  readonly goal?: { readonly value: number; readonly label: string };
}

export function goalLine(x: number, top: number, bottom: number): SvgNode {
  return node('line', {
    x1: x,
    y1: top,
    x2: x,
    y2: bottom,
    stroke: INK,
    'stroke-width': 1.5,
    'stroke-dasharray': '4 3',
  });
}

function goalLabel(label: string, x: number, width: number): SvgNode {
  const half = widthOf(label) / 2;
  return text(Math.min(Math.max(x, half), width - half), 12, label, {
    'text-anchor': 'middle',
    'font-weight': 600,
  });
}

/** From this width, a row's label and figures can be beside its marks instead of above them. */
const WIDE = 640;

export function drawRows(study: StudyData, rows: readonly Row[], width: number, style: Style): Drawing {
  const { goal } = style;
  const widest = (field: 'label' | 'note'): number => Math.max(0, ...rows.map((row) => widthOf(row[field])));
  const labelWidth = Math.min(widest('label'), Math.max(width * 0.3, width * 0.6 - widest('note')));
  const isWide = width >= WIDE && width - labelWidth - widest('note') >= 240;
  const [left, right] = isWide ? [labelWidth + 20, width - widest('note') - 20] : [18, width - 18];
  const extremes = rows.flatMap(({ estimate, values }) => [
    ...values,
    ...(estimate?.interval ?? [estimate?.mean ?? null]),
  ]);
  const x = linearScale(
    [style.hasZero === true ? 0 : null, goal?.value ?? null, ...extremes],
    left,
    right,
    80,
  );
  const nodes: SvgNode[] = goal === undefined ? [] : [goalLabel(goal.label, x(goal.value), width)];
  let y = goal === undefined ? 0 : LINE_HEIGHT + 2;
  let hasFailure = false;
  for (const [group, row] of rows.entries()) {
    const labels = wrap(row.label, isWide ? labelWidth + 1 : width).slice(0, 3);
    const isInline = labels.length === 1 && widthOf(`${row.label}  ${row.note}`) <= width;
    const above = isWide ? 0 : (labels.length + (isInline ? 0 : 1)) * LINE_HEIGHT + 4;
    const height = Math.max(rows.length > 8 ? 34 : 48, isWide ? labels.length * LINE_HEIGHT + 6 : 0);
    const top = y + above;
    const middle = y + above + height / 2;
    const firstLine = isWide ? middle + 4 - ((labels.length - 1) * LINE_HEIGHT) / 2 : y + 15;
    if (row.isChosen)
      nodes.push(node('rect', { y, width, height: above + height, fill: ACCENT, 'fill-opacity': 0.14 }));
    nodes.push(line(0, y, width, y, EDGE));
    for (const { value } of x.ticks) {
      const isZero = value === 0 && style.hasZero === true;
      nodes.push(line(x(value), top, x(value), top + height, isZero ? MUTED : EDGE, isZero ? 1.5 : 1));
    }
    if (goal !== undefined) nodes.push(goalLine(x(goal.value), top, top + height));
    const emphasis = row.isChosen ? { 'font-weight': 600 } : {};
    nodes.push(
      ...labels.map((label, i) => text(0, firstLine + i * LINE_HEIGHT, label, emphasis)),
      text(width, isWide ? middle + 4 : top - 6, clip(row.note, width), {
        'text-anchor': 'end',
        fill: MUTED,
      }),
    );
    const { runs } = study.variants[row.variant];
    for (const [run, value] of row.values.entries()) {
      if (value === null) continue;
      const { seed, verdict }: RunData = runs[run];
      hasFailure ||= verdict !== 'pass';
      // Multiples of the golden ratio spread the dots evenly, and always in the same way.
      const jitter = ((run * 0.618034) % 1) * (height - 23);
      const label = `${row.label}, seed ${seed}: ${formatFigure(value)}${verdict === 'pass' ? '' : ` (${verdict})`}`;
      const target = { variant: row.variant, run, label, group, order: value };
      nodes.push({ ...runMark(x(value), top + 6 + jitter, verdict === 'pass'), target });
    }
    y = top + height;
    if (row.estimate === null) continue;
    const { interval, mean } = row.estimate;
    if (interval !== null) nodes.push(line(x(interval[0]), y - 8, x(interval[1]), y - 8, INK, 2));
    nodes.push(diamond(x(mean), y - 8, row.isFilled));
  }
  return withLegend([...nodes, ...bottomAxis(x, y, [left, right], style.axis)], width, y + AXIS_HEIGHT, [
    ...style.legend,
    { label: '95 % interval', mark: (at, middle) => line(at - 8, middle, at + 8, middle, INK, 2) },
    { label: style.dot, mark: (at, middle) => runMark(at, middle, true) },
    ...(hasFailure
      ? [{ label: 'the run did not pass', mark: (at: number, middle: number) => runMark(at, middle, false) }]
      : []),
  ]);
}
