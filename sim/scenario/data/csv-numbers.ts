/**
 * Converts CSV cells to numbers. `1.234` means 1234 in some countries and 1.234 in others, so the decimal mark is
 * inferred from the whole column, then from the whole file. If neither settles it, the cell is an error.
 */
import { isAmbiguous, possibleNumbersOf } from '../../../formats/numbers.ts';
import type { CsvTable } from './csv.ts';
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
  const parts = table.rows.map(({ cells }) => partsOf(cells[column]!));
  const decimal = options.decimal ?? inferMark(table, parts, whole);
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
  parts: readonly (Parts | undefined)[],
  whole: boolean,
): DecimalMark | undefined {
  const numbers = parts.flatMap((part) => part?.digits ?? []);
  const proof = numbers.find((digits) => markOf(digits) !== undefined);
  if (proof !== undefined) return markOf(proof);
  const doubtful = numbers.filter(isAmbiguous);
  if (doubtful.length === 0) return undefined;
  const marks = marksOf(table);
  const separator = doubtful[0]!.at(-4) as DecimalMark;
  // In a column of whole numbers, 1.234 can only be 1234. But 1.000 may still be 1.
  const isFraction = marks.length === 1 && marks[0] === separator;
  if (whole && !isFraction && doubtful.some((digits) => !digits.endsWith('000'))) return otherMark(separator);
  if (marks.length === 1) return marks[0];
  // Spreadsheets that use a decimal comma separate cells with semicolons.
  const hasOnlyPoints = doubtful.every((digits) => digits.includes('.'));
  return table.delimiter === ',' && hasOnlyPoints && !whole ? '.' : undefined;
}

const marksByTable = new WeakMap<CsvTable, DecimalMark[]>();

/** Returns the decimal marks that the numbers anywhere in a table prove. */
function marksOf(table: CsvTable): DecimalMark[] {
  if (!marksByTable.has(table)) {
    const marks = new Set(
      table.rows.flatMap(({ cells }) => cells.flatMap((cell) => markOf(partsOf(cell)?.digits ?? '') ?? [])),
    );
    marksByTable.set(table, [...marks]);
  }
  return marksByTable.get(table)!;
}
