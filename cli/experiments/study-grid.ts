/** Lays out a study of two varied settings as a grid for each metric. */
import type { Analysis } from '../../sim/study/analysis.ts';
import { labelOf, type Metric } from '../../sim/study/metric.ts';
import type { RunLabel } from '../../sim/study/variant.ts';
import type { Factor } from '../../viz/figures/study-data.ts';
import { valueOf } from '../../viz/study/labels.ts';
import { alignColumns, COLUMNS } from '../terminal/lines.ts';
import { formatDifference, formatMeasure } from './study-format.ts';
import type { MarkOf } from './study-shifts.ts';

export interface Table {
  readonly title?: string;
  readonly rows: readonly (readonly string[])[];
}

/** True for a sweep of all combinations of two settings. A design has other baselines, so it keeps its numbered rows. */
export function isGrid(variants: readonly RunLabel[], factors: readonly Factor[]): boolean {
  return (
    variants[0].designRow === undefined &&
    factors.length === 2 &&
    factors[0].levels.length * factors[1].levels.length === variants.length
  );
}

/** The first setting is in the rows, so each baseline is the top cell of its column. Further columns continue below. */
export function tabulateGrid(
  analysis: Analysis,
  metric: Metric,
  markOf: MarkOf,
  variants: readonly RunLabel[],
  [down, across]: readonly Factor[],
): Table[] {
  const [first, ...later] = down.levels.map(({ label }) => label);
  const hasDifferences = analysis.variants.some(({ differences }) => differences[metric.name]);
  const differenceNames = hasDifferences ? ['', ...later.map((label) => `${label} − ${first}`)] : [];
  const names = ['', first, ...later, ...differenceNames];
  const columns = across.levels.map(({ value, label }) => {
    const indexes = [...variants.keys()].filter((i) => valueOf(variants[i], across.path) === value);
    const means = indexes.map((i) => formatMeasure(analysis.variants[i], metric.name));
    const differences = indexes.slice(1).map((i) => {
      const [size, interval] = formatDifference(analysis.variants[i].differences[metric.name]);
      return [size, (interval + markOf(metric, i)).trimEnd()];
    });
    // The heading stands above the means, and the intervals follow them.
    const cells = [[label, ''], ...means, ['', ''], ...differences];
    const width = Math.max(...cells.map(([, interval]) => interval.length));
    return cells.map(([mean, interval]) => ` ${mean} ${interval.padEnd(width)}`);
  });
  const rowsOf = (some: readonly string[][]): string[][] =>
    names.map((name, row) => [name, ...some.map((cells) => cells[row])]);
  const blocks: string[][][] = [];
  for (const column of columns) {
    const wider = [...(blocks.at(-1) ?? []), column];
    const width = alignColumns(rowsOf(wider), Infinity).reduce(
      (most, { length }) => Math.max(most, length),
      0,
    );
    if (blocks.length > 0 && width <= COLUMNS) blocks[blocks.length - 1] = wider;
    else blocks.push([column]);
  }
  const title = `${labelOf(metric)}, by ${down.label} (rows) and ${across.label} (columns)`;
  return blocks.map((block, i) => ({ ...(i === 0 && { title }), rows: rowsOf(block) }));
}
