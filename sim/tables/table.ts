import type { RunRecord } from './record.ts';
import { type Cell, lineOf } from '../../formats/csv-writer.ts';

/** A column definition, from which the CSV header, the codebook and the reference docs are generated. */
export interface Column<Row> {
  readonly name: string;
  readonly type: 'text' | 'integer' | 'boolean';
  /** For example `µs` or `bytes`. Empty for counts and text. */
  readonly unit: string;
  readonly meaning: string;
  /** The meaning of an empty cell, or an empty string if cells are never empty. */
  readonly empty: string;
  readonly of: (row: Row, record: RunRecord) => Cell;
}

export interface Table<Row> {
  readonly name: string;
  readonly row: string;
  readonly columns: readonly Column<Row>[];
  /** True if `list` reads only the record's current batch, so that the rows can be written during the run. */
  readonly isBatched?: true;
  readonly list: (record: RunRecord) => Iterable<Row>;
}

type Of<Row> = Column<Row>['of'];

export function text<Row>(name: string, meaning: string, of: Of<Row>, empty = ''): Column<Row> {
  return { name, type: 'text', unit: '', meaning, empty, of };
}

export function flag<Row>(name: string, meaning: string, of: Of<Row>, empty = ''): Column<Row> {
  return { name, type: 'boolean', unit: '', meaning, empty, of };
}

/** Defines an integer column. The unit is inferred from the name's suffix. */
export function count<Row>(name: string, meaning: string, of: Of<Row>, empty = ''): Column<Row> {
  const unit = UNITS.find(([ending]) => name.endsWith(ending))?.[1] ?? '';
  return { name, type: 'integer', unit, meaning, empty, of };
}

const UNITS = [
  ['_us', 'µs'],
  ['_ms', 'ms'],
  ['_joules', 'J'],
  ['_ug', 'µg'],
  ['_micros', 'millionths of the currency'],
  ['_bytes', 'bytes'],
  ['_ppm', 'millionths'],
  ['_udeg', 'millionths of a degree'],
  ['_tokens', 'tokens'],
] as const;

const RUN = text<unknown>('run', 'Run id: scenario name, seed and scenario hash', (_, { run }) => run);

export function columnsOf<Row>({ columns }: Table<Row>): Column<Row>[] {
  return [RUN as Column<Row>, ...columns];
}

export function rowsOf<Row>(table: Table<Row>, record: RunRecord): string {
  const columns = columnsOf(table);
  let written = '';
  for (const row of table.list(record)) written += lineOf(columns.map(({ of }) => of(row, record)));
  return written;
}
