/** Reads an experimental design: a CSV file with a column for each `--set` path and a row for each variant. */
import { readCsv, type CsvTable } from '../../formats/csv/csv.ts';
import { isNumber, numberColumn } from '../../formats/csv/csv-numbers.ts';
import { DataError, quoted } from '../../formats/csv/data-error.ts';
import { ScenarioError } from '../scenario/scenario-error.ts';
import { parseChoice, type Setting } from '../scenario/settings.ts';
import { BANDWIDTH, DURATION, parseGap, parseQuantity, RATE, SHARE, SIZE } from '../../formats/units.ts';

export interface DesignRow {
  /** The line in the file, counted from 1. */
  readonly line: number;
  /** `text` is the value in scenario syntax, after rounding. */
  readonly settings: readonly (Setting & { readonly text: string })[];
}

interface DesignColumn {
  readonly index: number;
  readonly path: string;
  /** The unit of cells that have none, or ''. */
  readonly unit: string;
}

/** Every row is resolved before the first run, and stays in memory. */
const MAX_ROWS = 100_000;

const QUANTITIES = [DURATION, SHARE, SIZE, BANDWIDTH, RATE];
const CURRENCY = /^[A-Z]{3}$/;

/** The names that pandas, R and spreadsheet users give to a column of row numbers. */
const ROW_NUMBERS = /^(|Unnamed: 0|index|row|design_row|#)$/i;

/** Returns the rows in the file's order, including repeated rows. Throws DataError. */
export function readDesign(input: string): DesignRow[] {
  const table = readCsv(input, { maxRows: MAX_ROWS });
  const columns = readHeader(table);
  const cells = table.rows.map((row) => row.cells.map(splitUnit));
  // The decimal mark is inferred from all numbers in the file, so they are read without their units.
  const rows = table.rows.map(({ line }, i) => ({ line, cells: cells[i].map((cell) => cell?.number ?? '') }));
  const numbers = columns.map(({ index }) => numberColumn({ ...table, rows }, index, { optional: true }));
  return table.rows.map((row, i) => ({
    line: row.line,
    settings: columns.map(({ index, path, unit }, j) => {
      const quantity = cells[i][index];
      const text =
        quantity === null ? row.cells[index] : formatQuantity(numbers[j][i], quantity.unit || unit);
      return { path, text, value: parseCell(text, path, row.line) };
    }),
  }));
}

function readHeader({ columns, headerLine }: CsvTable): DesignColumn[] {
  const fail = (reason: string): never => {
    throw new DataError(headerLine, reason);
  };
  if (columns.some((name) => /^[-+]?[\d.]/.test(name)))
    fail(
      'the header is missing; the first row must name the --set path of each column, e.g. users.0.rate (/min)',
    );
  const found = columns.flatMap((name, index) => {
    if (index === 0 && columns.length > 1 && ROW_NUMBERS.test(name)) return [];
    // Brackets around digits are a list index.
    const [, path = name, written = ''] =
      /^(.*?)\s*[[(]\s*(\D+?)\s*[\])]$/.exec(name.normalize('NFKC')) ?? [];
    const unit = written.replace('€', 'EUR');
    if (path === '') fail(`column ${index + 1} has no name; give it a --set path, or delete it`);
    if (path === 'seed') fail('a design cannot set the seed; delete this column and use --seeds');
    if (unit !== '' && !isUnit(unit))
      fail(
        `${quoted(unit)} in column ${quoted(path)} is not a unit; use one such as %, s, min, /min, GB or EUR`,
      );
    return [{ index, path, unit }];
  });
  const repeated = found.find(({ path }, i) => found.findIndex((other) => other.path === path) < i);
  if (repeated !== undefined) fail(`two columns are named ${quoted(repeated.path)}; delete one`);
  return found;
}

function isUnit(unit: string): boolean {
  return CURRENCY.test(unit) || QUANTITIES.some(({ units }) => Object.hasOwn(units, unit));
}

/** Splits a cell such as `12,5 %` into its number and unit. Returns null for any other value. */
function splitUnit(cell: string): { readonly number: string; readonly unit: string } | null {
  if (isNumber(cell)) return { number: cell, unit: '' };
  const [, number, unit] = /^(.*\d)\s*(\D+)$/.exec(cell.replace('€', 'EUR')) ?? [];
  return number !== undefined && isNumber(number) && isUnit(unit) ? { number, unit } : null;
}

/** Writes a number in scenario syntax. A number with a unit is rounded to the precision that scenarios have for it. */
function formatQuantity(value: number, unit: string): string {
  if (unit === '') return String(value);
  const withDecimals = (decimals: number): string => {
    const digits = value.toFixed(decimals);
    return `${digits.includes('.') ? digits.replace(/\.?0+$/, '') : digits}${unit}`;
  };
  // With exactly three decimals, the point could be a thousands separator.
  if (CURRENCY.test(unit)) return withDecimals(6).replace(/\.\d{3}(?!\d)/, '$&0');
  const quantity = QUANTITIES.find(({ units }) => Object.hasOwn(units, unit))!;
  const isValid = (text: string): boolean =>
    (quantity === RATE ? parseGap(text) : parseQuantity(quantity, text)) !== null;
  const rounded = [9, 8, 7, 6, 5, 4, 3, 2, 1, 0].map(withDecimals);
  // The scenario loader explains a value that no rounding makes valid, such as a negative one.
  return (value < 0 ? undefined : rounded.find(isValid)) ?? `${value}${unit}`;
}

function parseCell(text: string, path: string, line: number): unknown {
  if (/^(|#.*|n\/?a|nan)$/i.test(text))
    throw new DataError(line, `column ${quoted(path)} has no value; fill in the cell or delete the row`);
  try {
    const { values } = parseChoice(`value=${text}`);
    if (values.length === 1) return values[0].value;
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
  }
  throw new DataError(
    line,
    `${quoted(text)} in column ${quoted(path)} is not a single value; write it as in a scenario file`,
  );
}
