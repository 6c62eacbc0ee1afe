/** Reads the CSV tables of a study or an aggregate run, in either dialect, without holding a whole file in memory. */
import { createReadStream, existsSync } from 'node:fs';
import Papa from 'papaparse';
import { ViewError } from '../data/view.ts';

export type CsvRow = Readonly<Record<string, string | undefined>>;

/**
 * Calls `onRow` for each row until it returns false.
 * @throws ViewError if the file is missing or unreadable
 */
export function readRows(path: string, onRow: (row: CsvRow) => boolean): Promise<void> {
  const stream = createReadStream(path, 'utf8');
  return new Promise<void>((resolve, reject) => {
    Papa.parse<CsvRow>(stream, {
      header: true,
      skipEmptyLines: true,
      // With `--excel`, a file starts with a byte order mark and uses semicolons.
      beforeFirstChunk: (chunk) => chunk.replace(/^\uFEFF/, ''),
      delimiter: (chunk) => /[,;]/.exec(chunk)?.[0] ?? ',',
      step: ({ data }, parser) => {
        if (!onRow(data)) parser.abort();
      },
      complete: () => resolve(),
      error: ({ message }) => {
        const cause = existsSync(path) ? message : 'this file is missing';
        reject(new ViewError(`${path}: ${cause}; repeat the command that wrote the folder`));
      },
    });
  }).finally(() => stream.destroy());
}

export function numberIn(cell: string | undefined): number | null {
  const value = cell === undefined || cell === '' ? NaN : Number(cell.replace(',', '.'));
  return Number.isFinite(value) ? value : null;
}

/** Removes the apostrophe that guards against spreadsheet formulas. */
export function textIn(cell = ''): string {
  return cell.replace(/^'(?=[=+\-@\t\r])/, '');
}

const TEXT_COLUMNS = new Set([
  'run',
  'cluster',
  'group',
  'tariff',
  'body',
  'proposal',
  'rival',
  'track',
  'outcome',
  'note',
  'status',
  'operator',
]);
/** Lists of names. Records omit these fields, and `method`, if their cells are empty. */
const LIST_COLUMNS = new Set(['candidates', 'elected', 'recalled', 'ranking']);
const fields = new Map<string, string>();

/** Converts a row of an aggregate run's table to the record that it was written from. */
export function recordOf(row: CsvRow): unknown {
  const record: Record<string, unknown> = {};
  for (const [column, cell] of Object.entries(row)) {
    if (!fields.has(column))
      fields.set(
        column,
        column.replace(/_(.)/g, (_, one: string) => one.toUpperCase()),
      );
    if (LIST_COLUMNS.has(column) || column === 'method') {
      if (cell) record[column] = column === 'method' ? cell : cell.split('+');
    } else record[fields.get(column)!] = TEXT_COLUMNS.has(column) ? textIn(cell) : numberIn(cell);
  }
  return record;
}
