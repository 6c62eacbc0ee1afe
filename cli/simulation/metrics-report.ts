import type { Summary } from '../../sim/record/summary.ts';
import { alignColumns } from '../terminal/lines.ts';

/** Prints the metrics that extensions define. */
export function printMetrics({ metrics }: Summary, say: (line?: string) => void): void {
  if (metrics === undefined) return;
  say('Metrics from extensions');
  const rows = metrics.map(({ name, unit, value, numerator, denominator }) => [
    name,
    value === null ? 'no data' : `${round(value)} ${unit}`.trim(),
    denominator === undefined ? '' : `(${round(numerator!)} / ${round(denominator)})`,
  ]);
  for (const line of alignColumns(rows, 78)) say(`  ${line}`);
  say();
}

/** Rounds to four significant digits, but keeps all digits before the decimal point. */
function round(value: number): number {
  return Math.abs(value) >= 1_000 ? Math.round(value) : Number(value.toPrecision(4));
}
