import type { Measurement } from '../../sim/record/measurement.ts';
import { measureDemand, measureGroup, measureServing } from '../../sim/record/serving-measurements.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { alignColumns, clip, wrap } from '../terminal/lines.ts';
import { counted, formatFigure } from '../../formats/quantity-text.ts';

/** With the total, this many fit in 80 columns. */
const MAX_CLUSTERS = 3;

type Column = readonly [title: string, values: readonly Measurement[]];

/** Prints the serving metrics in total, for the first clusters and for each named group. */
export function printServing({ serving, requests }: Summary, say: (line?: string) => void): void {
  if (serving === undefined) return;
  const { total } = serving;
  const clusters = Object.entries(serving.clusters);
  const shown = [
    ['total', total] as const,
    ...(clusters.length === 1 ? [] : clusters.slice(0, MAX_CLUSTERS)),
  ];
  const isAllSentOnce = total.demand?.wanted === requests.total && total.demand.judged === total.judged;
  const columns = shown.map(([name, one]): Column => [
    name,
    [...(isAllSentOnce ? [] : measureDemand(one)), ...measureServing(one)],
  ]);
  for (const line of formatTable('Serving', columns)) say(line);
  if (clusters.length > MAX_CLUSTERS)
    say(`  and ${counted(clusters.length - MAX_CLUSTERS, 'more cluster')}, in summary.json`);
  if (total.cacheHitPercent === 0) for (const line of wrap(NO_HITS, 78)) say(`  ${line}`);
  say();
  const groups = Object.entries(serving.groups ?? {}).map(([name, one]): Column => [name, measureGroup(one)]);
  while (groups.length > 0)
    for (const line of [...formatTable('Groups', groups.splice(0, MAX_CLUSTERS + 1)), '']) say(line);
}

function formatTable(title: string, columns: readonly Column[]): string[] {
  const fullestFirst = columns.map(([, values]) => values).sort((a, b) => b.length - a.length);
  const rows = [...new Set(fullestFirst.flat().map(({ metric }) => metric.name))].map((name) => [
    `  ${name}`,
    ...columns.map(([, values]) => {
      const value = values.find(({ metric }) => metric.name === name)?.value ?? null;
      return value === null ? '–' : formatFigure(value);
    }),
  ]);
  return alignColumns([[title, ...columns.map(([name]) => clip(name, 10))], ...rows], 80);
}

const NO_HITS =
  'The prefix cache had no hits. It needs users with `turns` or `conversations`, or a trace with sessions or prefix hashes, and room for their prompts.';
