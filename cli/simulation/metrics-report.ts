import type { Summary } from '../../sim/record/summary.ts';
import { formatFigure } from '../../formats/quantity-text.ts';
import { alignColumns } from '../terminal/lines.ts';

/** Prints the metrics that extensions define. */
export function printMetrics({ metrics }: Summary, say: (line?: string) => void): void {
  if (metrics === undefined) return;
  say('Metrics from extensions');
  const rows = metrics.map(({ name, unit, value, numerator, denominator }) => [
    name,
    value === null ? 'no data' : `${formatFigure(value)} ${unit}`.trim(),
    denominator === undefined ? '' : `(${formatFigure(numerator!)} / ${formatFigure(denominator)})`,
  ]);
  for (const line of alignColumns(rows, 78)) say(`  ${line}`);
  say();
}
