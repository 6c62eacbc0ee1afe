import type { RunRecord } from './record.ts';

export type Cell = string | number | boolean | null;

/** A column, declared once: headers, the codebook and the page are made of this. */
export interface Column<Row> {
  readonly name: string;
  readonly type: 'text' | 'integer' | 'boolean';
  /** `µs`, `bytes` …; empty: a count, or none. */
  readonly unit: string;
  readonly meaning: string;
  /** What an empty cell means; empty: there is none. */
  readonly empty: string;
  readonly of: (row: Row, record: RunRecord) => Cell;
}

export interface Table<Row> {
  readonly name: string;
  /** What a row is. */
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

/** A whole number; its name ends with its unit, if it has one. */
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

const RUN = text<unknown>(
  'run',
  'The run: name, seed, and what tells it from others of that name',
  (_, { run }) => run,
);

/** All columns of a table; the first says which run it is. */
export function columnsOf<Row>({ columns }: Table<Row>): Column<Row>[] {
  return [RUN as Column<Row>, ...columns];
}

/** The rows of a run, without the header. */
export function rowsOf<Row>(table: Table<Row>, record: RunRecord): string {
  const columns = columnsOf(table);
  let written = '';
  for (const row of table.list(record)) written += lineOf(columns.map(({ of }) => of(row, record)));
  return written;
}

/** A line of CSV, RFC 4180. A text that a spreadsheet would reckon with begins with an apostrophe instead. */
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
    return /^-?\d+\.\d+$/.test(token) ? token.replace('.', ',') : token;
  });
}
