/**
 * Checks that a bank statement has a header which fits its rows, and suggests one if it has not.
 *
 * The CSV reader takes one separator for the whole file, and pads short rows. That hides a wrong header, so this file
 * splits each line on its own.
 */
import Papa from 'papaparse';
import type { CsvTable } from '../../formats/csv/csv.ts';
import { DataError } from '../../formats/csv/data-error.ts';
import { BALANCE, isAmount, LINE_BREAK, parseDay } from './bank-cells.ts';
import { isHeader, type Layout } from './bank-columns.ts';
import { joinAmount } from './bank-commas.ts';

/** In order of preference. Commas come last, because they also occur in amounts. */
const SEPARATORS: Readonly<Record<string, string>> = {
  '\t': 'tabs',
  ';': 'semicolons',
  '|': 'vertical bars',
  ',': 'commas',
};
/** A payment has at least a date, a payer and an amount. */
const MIN_CELLS = 3;
const SAMPLE_LINES = 200;

interface SplitLine {
  readonly line: number;
  readonly separator: string;
  readonly cells: readonly string[];
  readonly text?: string;
}

/** Throws DataError if the row that the CSV reader took for the header is a payment. */
export function checkHeader(csv: string, { columns, headerLine, delimiter }: CsvTable): void {
  if (!columns.some(isDay)) return;
  throw (
    findHeaderError(csv, headerLine) ??
    missingHeader({ line: headerLine, separator: delimiter, cells: columns })
  );
}

/** Explains a failure to read `failedLine` by a missing or unfitting header. Returns null if the cause is another. */
export function findHeaderError(csv: string, failedLine: number): DataError | null {
  const lines = csv.split(LINE_BREAK, SAMPLE_LINES);
  const splits = lines.flatMap((text, i) => splitEveryWay(text, i + 1));
  const payments = lines.flatMap((text, i) => splitPayment(text, i + 1) ?? []);
  if (payments.length === 0) return null;
  const header =
    splits.find(({ cells }) => isHeader(cells) && !cells.some(isDay)) ??
    splits.findLast(({ line, cells }) => line < payments[0].line && !/\d/.test(cells.join('')));
  if (header === undefined) {
    const failed = payments.find(({ line }) => line === failedLine);
    return payments[0].line === 1 ? missingHeader(payments[0]) : failed ? missingHeader(failed) : null;
  }
  const rows = payments.filter(({ line }) => line > header.line);
  const unfitting = rows.find(
    ({ separator, cells }) =>
      separator !== header.separator || cells.slice(header.cells.length).some((cell) => cell !== ''),
  );
  return unfitting === undefined ? null : misfit(header, unfitting, unfitting === rows[0]);
}

/** Throws DataError if a row's cells may not be in the columns that the header names. */
export function checkRows(csv: string, table: CsvTable, { columns }: Layout): void {
  const lines = csv.split(LINE_BREAK);
  const splitRow = (line: number): SplitLine => splitLine(lines[line - 1], line, table.delimiter);
  const header = { line: table.headerLine, separator: table.delimiter, cells: table.columns };
  const dateAt = columns.findIndex(({ role }) => role === 'date');
  const amountAt = columns.findIndex(({ role }) => role === 'amount');
  const dated = table.rows.filter(({ cells }) => isDay(cells[dateAt]));
  for (const { line, cells } of table.rows) {
    if (isDay(cells[dateAt])) continue;
    const row = splitPayment(lines[line - 1], line);
    if (row !== undefined && row.separator !== header.separator && row.cells.some(isAmount))
      throw misfit(header, row, dated.length === 0 || line < dated[0].line);
    const words = cells.join(' ').split(/[\s,;|]+/);
    const isUnsplit = dated.length === 0 && cells[amountAt] === '' && isDay(words[0]) && words.some(isAmount);
    if (isUnsplit)
      throw new DataError(
        line,
        `the cells of this row are not separated by ${nameOf(header)}, as the header's are; export the file again as CSV`,
      );
  }

  // A line that cannot be split on its own has a quoted line break, and an unknown width.
  const rows = dated.map(({ line }) => splitRow(line)).filter(({ cells }) => cells.length > 0);
  // Some programs omit empty cells at the end. If every row is short, an earlier column may be missing instead.
  const missing = rows.reduce((least, { cells }) => Math.min(least, columns.length - cells.length), Infinity);
  const mayBeShifted = ({ cells }: SplitLine): boolean =>
    cells.some((cell, i) => i >= amountAt - missing && i < amountAt && i !== dateAt && isAmount(cell));
  // An unquoted decimal comma adds a cell, unless the bank ends other rows with a separator too.
  const wide = rows.filter(({ cells }) => cells.length > header.cells.length);
  const mayBeSplit = ({ separator, cells }: SplitLine): boolean =>
    separator === ',' && /^[+-]?\d+(\.\d{3})*,\d\d?$/.test(`${cells[amountAt]},${cells[amountAt + 1]}`);
  const unfitting = rows.find(mayBeShifted) ?? (wide.every(mayBeSplit) ? wide[0] : undefined);
  if (unfitting !== undefined) throw misfit(header, unfitting, missing > 0 || unfitting === rows[0]);
}

function missingHeader(payment: SplitLine): DataError {
  return new DataError(
    payment.line,
    `this row has a date, so it is not a header; add a line above the first payment that names each column, ${suggestHeader(payment)}`,
  );
}

/** Blames the header if no earlier payment fits it, and otherwise the row. */
function misfit(header: SplitLine, row: SplitLine, isFirst: boolean): DataError {
  const subject = isFirst ? `line ${row.line}` : 'this row';
  const isSameSeparator = row.separator === header.separator;
  const cause = isSameSeparator
    ? `the header has ${header.cells.length} columns, but ${subject} has ${row.cells.length}`
    : `the header is separated by ${nameOf(header)}, but ${subject} by ${nameOf(row)}`;
  const isWide = isSameSeparator && row.cells.length > header.cells.length;
  const joined = row.cells.map((_, i) => joinAmount(row.text ?? '', row.cells, i)).findLast(Boolean);
  // A header with one more column would make the first part of a split amount the whole amount.
  if (isWide && row.separator === ',' && joined !== undefined)
    return new DataError(
      isFirst ? header.line : row.line,
      `${cause}; if "${joined}" is one amount, put quotes around every amount with a decimal comma or a thousands comma; otherwise correct the ${isFirst ? 'header' : 'row'}`,
    );
  const quoting = isWide ? `put quotes around any cell that contains ${nameOf(row)}, or ` : '';
  return isFirst
    ? new DataError(header.line, `${cause}; ${quoting}replace the header, ${suggestHeader(row)}`)
    : new DataError(row.line, `${cause}; ${quoting}correct the row`);
}

/** Guesses the columns from one payment. It names no amount if there is a choice, because one may be a balance. */
function suggestHeader({ separator, cells }: SplitLine): string {
  const placesOf = (isMeant: (cell: string) => boolean): number[] =>
    [...cells.keys()].filter((i) => isMeant(cells[i]));
  const [date] = placesOf(isDay);
  const amounts = placesOf(isAmount).filter((i) => i !== date);
  const [name, reference] = placesOf(
    (cell) => /\p{L}{2}/u.test(cell) && !/\d{4}/.test(cell) && !isAmount(cell),
  );
  const names = new Map([
    [name, 'Name'],
    [reference, 'Reference'],
    [amounts.length === 1 ? amounts[0] : -1, 'Amount'],
    [date, 'Date'],
  ]);
  // Error messages cannot contain control characters.
  const shown = separator === '\t' ? '<Tab>' : separator;
  const header = cells.map((_, i) => names.get(i) ?? `Column${i + 1}`).join(shown);
  return `e.g. with this line (check each name against your rows): ${header}`;
}

/** Splits a line with the first separator that yields a date. */
function splitPayment(text: string, line: number): SplitLine | undefined {
  return splitEveryWay(text, line).find(
    ({ cells }) => cells.some(isDay) && !cells.some((cell) => BALANCE.test(cell)),
  );
}

function splitEveryWay(text: string, line: number): SplitLine[] {
  return Object.keys(SEPARATORS)
    .map((separator) => splitLine(text, line, separator))
    .filter(({ cells }) => cells.length >= MIN_CELLS);
}

/** The result has no cells if the line's quotes do not fit the separator. */
function splitLine(text: string, line: number, separator: string): SplitLine {
  const { data, errors } = Papa.parse<string[]>(text, { delimiter: separator, newline: '\n' });
  return {
    line,
    separator,
    text,
    cells: errors.length > 0 ? [] : (data.at(0) ?? []).map((cell) => cell.trim()),
  };
}

function nameOf({ separator }: SplitLine): string {
  return SEPARATORS[separator] ?? JSON.stringify(separator);
}

function isDay(cell: string): boolean {
  return parseDay(cell) !== null;
}
