import type { RunRecord } from './record.ts';

export type Cell = string | number | boolean | null;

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
  readonly list: (record: RunRecord) => Iterable<Row>;
}

type Of<Row> = Column<Row>['of'];

export function text<Row>(name: string, meaning: string, of: Of<Row>, empty = ''): Column<Row> {
  return { name, type: 'text', unit: '', meaning, empty, of };
}

export function flag<Row>(name: string, meaning: string, of: Of<Row>): Column<Row> {
  return { name, type: 'boolean', unit: '', meaning, empty: '', of };
}

/** Defines an integer column. The unit is inferred from the name's suffix. */
export function count<Row>(name: string, meaning: string, of: Of<Row>, empty = ''): Column<Row> {
  const unit = UNITS.find(([ending]) => name.endsWith(ending))?.[1] ?? '';
  return { name, type: 'integer', unit, meaning, empty, of };
}

const UNITS = [
  ['_us', 'µs'],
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

/** Formats an RFC 4180 CSV line. Text that a spreadsheet would treat as a formula gets a leading apostrophe. */
export function lineOf(cells: readonly Cell[]): string {
  return `${cells.map(cellOf).join(',')}\n`;
}

function cellOf(cell: Cell): string {
  if (cell === null) return '';
  if (typeof cell !== 'string') return String(cell);
  const harmless = /^[=+\-@\t\r]/.test(cell) ? `'${cell}` : cell;
  return /[",\r\n]/.test(harmless) ? `"${harmless.replaceAll('"', '""')}"` : harmless;
}

/** Excel reads a CSV file as UTF-8 only if it begins with this character. */
export const BYTE_ORDER_MARK = '\uFEFF';

/** Converts lines from `lineOf` to the CSV dialect of Excel in locales with a decimal comma: `a,0.5` becomes `a;0,5`. */
export function forExcel(csv: string): string {
  // A doubled quote ends one match and begins the next, so quoted cells pass through unchanged.
  return csv.replace(/"[^"]*"|[^",\n]+|,/g, (token) => {
    if (token === ',') return ';';
    if (token.startsWith('"')) return token;
    if (token.includes(';')) return `"${token}"`;
    return /^-?\d+\.\d+(e[-+]\d+)?$/.test(token) ? token.replace('.', ',') : token;
  });
}
