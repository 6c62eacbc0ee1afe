import { TABLES } from '../tables/all.ts';
import { lineOf, type Cell } from '../../formats/csv-writer.ts';

/** A column's entry in the codebook. */
export interface ColumnInfo {
  readonly name: string;
  readonly type: 'text' | 'integer' | 'number' | 'boolean';
  readonly unit?: string;
  readonly meaning: string;
  /** The meaning of an empty cell, if cells can be empty. */
  readonly empty?: string;
}

/** One run's rows of the table `NAME.csv`. */
export interface RunTable {
  readonly name: string;
  /** Absent for the built-in tables, whose columns are defined in TABLES. */
  readonly columns?: readonly ColumnInfo[];
  /** CSV lines without a header. */
  readonly csv: string;
  /** The earlier lines of a long run, which precede `csv`. */
  readonly spooled?: SpooledRows;
}

/** The chunks of one table in the file of a `RowSpool`. */
export interface SpooledRows {
  readonly path: string;
  readonly offsets: readonly number[];
}

/** Returns a run's row of `runs.csv` from cells by column name. Columns that are not given stay empty. */
export function runsTable(cells: { readonly run: string } & Readonly<Record<string, Cell>>): RunTable {
  return { name: 'runs', csv: lineOf(TABLES[0].header.map((column) => cells[column] ?? null)) };
}

/** Returns a table that is not built in. The column `run` is added in front. */
export function customTable<Row>(
  name: string,
  run: string,
  columns: readonly (ColumnInfo & { readonly of: (row: Row) => Cell })[],
  rows: Iterable<Row>,
): RunTable {
  let csv = '';
  for (const row of rows) csv += lineOf([run, ...columns.map(({ of }) => of(row))]);
  return { name, columns: [RUN_COLUMN, ...columns.map(({ of: _, ...info }) => info)], csv };
}

export const RUN_COLUMN: ColumnInfo = {
  name: 'run',
  type: 'text',
  meaning: 'Run id: scenario name, seed and scenario hash',
};
