/** Reads the data files of the estimator's benchmarks, whose cells have no quotes. */
import { readFileSync } from 'node:fs';

/** A row of a data file, by column. */
export type Row = Readonly<Record<string, string>>;

export function readTable(file: string): Row[] {
  const [header, ...lines] = readFileSync(file, 'utf8').trim().split(/\r?\n/);
  const columns = header.split(',');
  return lines.map((line) => Object.fromEntries(line.split(',').map((cell, i) => [columns[i], cell])));
}
