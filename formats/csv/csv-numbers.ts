/**
 * Converts CSV cells to numbers. `1.234` means 1234 in some countries and 1.234 in others, so the decimal mark is
 * inferred from the whole column, then from the whole file. If neither settles it, the cell is an error.
 */
import { isAmbiguous, possibleNumbersOf } from '../numbers.ts';
import { findInFile, type CsvTable } from './csv.ts';
import { DataError, quoted } from './data-error.ts';

export type DecimalMark = '.' | ',';

export interface NumberOptions {
  /** The decimal mark, if the user has stated it. */
  readonly decimal?: DecimalMark | undefined;
  /** How the user can state the decimal mark. It is the remedy in the error for an ambiguous number. */
  readonly decimalRemedy?: string;
  /** Requires whole numbers. */
  readonly whole?: boolean;
  readonly min?: number;
  readonly max?: number;
  /** Returns NaN for a cell that is empty or says `NA`, `-` or the like. By default such a cell is an error. */
  readonly optional?: boolean;
  /** The units that may follow a number, in lower case, each with the factor to apply. The key '' is for no unit. */
  readonly units?: Readonly<Record<string, number>>;
}

/** True for an empty cell and for the usual ways to write a missing value. */
export function isMissing(cell: string): boolean {
  return /^(|[-–—]|#?n\/?a|nan|null|none)$/i.test(cell);
}

/** Returns one number per row. Throws DataError for the first cell that is not a valid number. */
export function numberColumn(table: CsvTable, column: number, options: NumberOptions = {}): number[] {
  const { whole = false, min = -Infinity, max = Infinity, units = {} } = options;
  // Most columns of large files hold plain integers, which need no inference.
  const plain = table.rows.map(({ cells }) =>
    /^\d{1,19}$/.test(cells[column]) ? Number(cells[column]) * (units[''] ?? 1) : NaN,
  );
  if (plain.every((value) => value >= min && value <= max)) return plain;
  const parts = table.rows.map(({ cells }) => partsOf(cells[column]!));
  const decimal = options.decimal ?? (table.isJson ? '.' : inferMark(table, column, parts, whole));
  return table.rows.map(({ line, cells }, i) => {
    const cell = cells[column]!;
    const fail = (reason: string): never => {
      const value = cell === '' ? 'an empty cell' : quoted(cell);
      throw new DataError(line, `${value} in column ${quoted(table.columns[column]!)} ${reason}`);
    };
    if (options.optional === true && isMissing(cell)) return NaN;
    const part = parts[i];
    if (part === undefined || (part.unit !== '' && !Object.hasOwn(units, part.unit)))
      return fail('is not a number; correct the cell or delete the row');
    const readings = possibleNumbersOf(part.digits);
    if (readings.length > 1 && decimal === undefined)
      fail(
        `could mean ${readings.join(' or ')}; ${options.decimalRemedy ?? 'save numbers without thousands separators, and with other than 3 decimals'}`,
      );
    if (decimal !== undefined && (markOf(part.digits) ?? decimal) !== decimal)
      fail(`does not use "${decimal}" as its decimal mark, unlike the rest of the file; use one format`);
    const reading = readings[readings.length > 1 && part.digits.includes(decimal!) ? 1 : 0]!;
    const value = Number(`${part.sign}${reading}${part.exponent}`) * (units[part.unit] ?? 1);
    if (!Number.isFinite(value)) fail('is too large; correct the cell');
    if (whole && !Number.isInteger(value)) fail('is not a whole number; correct the cell');
    if (value < min) fail(`is too small; the minimum is ${min}`);
    if (value > max) fail(`is too large; the maximum is ${max}`);
    return value;
  });
}

/** True if a cell is a number in any notation, without a unit. */
export function isNumber(cell: string): boolean {
  return partsOf(cell)?.unit === '';
}

interface Parts {
  readonly sign: string;
  /** The digits, with any separators. */
  readonly digits: string;
  readonly exponent: string;
  readonly unit: string;
}

const NUMBER = /^([-+−]?)([\d.,](?:[\d.,'’_ ]*\d)?)\.?(e[-+]?\d+)? ?(\p{L}*)$/iu;

function partsOf(cell: string): Parts | undefined {
  if (cell.length > 64) return undefined;
  const [, sign, digits, exponent = '', unit] = NUMBER.exec(cell.normalize('NFKC')) ?? [];
  if (digits === undefined || possibleNumbersOf(digits).length === 0) return undefined;
  // The separator before an exponent is always a decimal mark. A further zero makes that unambiguous.
  const padded = exponent !== '' && isAmbiguous(digits) ? `${digits}0` : digits;
  return { sign: sign === '−' ? '-' : sign!, digits: padded, exponent, unit: unit!.toLowerCase() };
}

/** Returns the decimal mark that a number proves, if any. `1,5` and `1.234.567` both prove a comma. */
function markOf(digits: string): DecimalMark | undefined {
  const at = Math.max(digits.lastIndexOf('.'), digits.lastIndexOf(','));
  if (at < 0 || isAmbiguous(digits)) return undefined;
  const last = digits[at] as DecimalMark;
  return digits.indexOf(last) === at ? last : otherMark(last);
}

function otherMark(mark: DecimalMark): DecimalMark {
  return mark === '.' ? ',' : '.';
}

function inferMark(
  table: CsvTable,
  column: number,
  parts: readonly (Parts | undefined)[],
  whole: boolean,
): DecimalMark | undefined {
  if (!parts.some((part) => /[.,]/.test(part?.digits ?? ''))) return undefined;
  const digitsOf = (cell: string): string => partsOf(cell)?.digits ?? '';
  const proof = findInFile(table, `mark of ${column}`, (cells) => markOf(digitsOf(cells[column])));
  if (proof !== undefined) return proof;
  // From here on, every number with a separator in this column is ambiguous.
  const findSeparator = (pattern: RegExp): DecimalMark | undefined =>
    findInFile(
      table,
      `${pattern.source} in ${column}`,
      (cells) => pattern.exec(digitsOf(cells[column]))?.[0] as DecimalMark | undefined,
    );
  const marks = (['.', ','] as const).filter((mark) =>
    findInFile(table, `proof of ${mark}`, (cells) => cells.find((cell) => markOf(digitsOf(cell)) === mark)),
  );
  const separator = findSeparator(/[.,]/)!;
  // In a column of whole numbers, 1.234 can only be 1234. But 1.000 may still be 1.
  const isFraction = marks.length === 1 && marks[0] === separator;
  if (whole && !isFraction && findSeparator(/[.,](?!000)/) !== undefined) return otherMark(separator);
  if (marks.length === 1) return marks[0];
  // Spreadsheets that use a decimal comma separate cells with semicolons.
  return table.delimiter === ',' && !whole && findSeparator(/,/) === undefined ? '.' : undefined;
}
