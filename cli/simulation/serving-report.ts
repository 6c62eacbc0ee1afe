import { measureServing } from '../../sim/record/serving-measurements.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { alignColumns, clip, counted, formatNumber, wrap } from '../terminal/lines.ts';

/** With the total, this many fit in 80 columns. */
const MAX_CLUSTERS = 3;

/** Prints the serving metrics in total, and for the first clusters. */
export function printServing({ serving }: Summary, say: (line?: string) => void): void {
  if (serving === undefined) return;
  const names = Object.keys(serving.clusters);
  const shown = names.length === 1 ? [] : names.slice(0, MAX_CLUSTERS);
  const columns = [serving.total, ...shown.map((name) => serving.clusters[name])].map(measureServing);
  const rows = columns[0].map(({ metric: { name } }) => [
    `  ${name}`,
    ...columns.map((column) =>
      formatFigure(column.find(({ metric }) => metric.name === name)?.value ?? null),
    ),
  ]);
  for (const line of alignColumns(
    [['Serving', 'total', ...shown.map((name) => clip(name, 10))], ...rows],
    80,
  ))
    say(line);
  if (names.length > MAX_CLUSTERS)
    say(`  and ${counted(names.length - MAX_CLUSTERS, 'more cluster')}, in summary.json`);
  if (serving.total.cacheHitPercent === 0) for (const line of wrap(NO_HITS, 78)) say(`  ${line}`);
  say();
}

const NO_HITS =
  'The prefix cache had no hits. It needs users with `turns` or `conversations`, or a trace with sessions or prefix hashes, and room for their prompts.';

function formatFigure(value: number | null): string {
  if (value === null) return '–';
  return value >= 100 || value === 0 ? formatNumber(Math.round(value)) : value.toPrecision(3);
}
