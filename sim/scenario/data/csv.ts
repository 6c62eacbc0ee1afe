/**
 * Reads CSV files as spreadsheets and scripts save them. Papa Parse splits the text. This file finds the delimiter and
 * the header, and separates data from titles and notes. It uses no Node API. `csv-numbers.ts` converts cells to numbers.
 */
import Papa from 'papaparse';
import { decodeText, decodeWindows1252, SAVE_AS_UTF8 } from '../../../formats/text-encoding.ts';
import { DataError, listed, quoted } from './data-error.ts';
import { quantileOfSorted } from '../../../core/kernel/quantile.ts';

interface CsvRow {
  /** The line on which the row begins, counted from 1. */
  readonly line: number;
  /** Trimmed text. A data row has exactly one cell per column. */
  readonly cells: readonly string[];
}

export interface CsvTable {
  readonly columns: readonly string[];
  readonly headerLine: number;
  /** Never empty. */
  readonly rows: readonly CsvRow[];
  readonly delimiter: string;
  /** Rows below the data that were not read as data: a total, or a footnote after a blank line. */
  readonly footer: readonly CsvRow[];
}

export interface CsvOptions {
  /** Column names that identify the header. Without a match, the header is the first row as wide as the data. */
  readonly headerNames?: readonly string[];
  /** Defaults to one million. */
  readonly maxRows?: number;
}

/** In order of preference. Commas come last, because they also occur in numbers. */
const DELIMITERS = ['\t', ';', '|', ','];
/** The number of rows that are examined to find the delimiter and the header. */
const SAMPLE_ROWS = 200;
const TOTAL = /^((grand |sub)?totals?|sum|summe|gesamt(ergebnis)?|totale|totaal):?$/i;
const UNIT = /^([[(][^\d]*[\])]|[mµμun]?s|sec|seconds|min|h|tokens|-)?$/iu;

/** Decodes a data file. Throws DataError. */
export function textOf(input: string | Uint8Array): string {
  if (typeof input === 'string') return input.replace(/^\uFEFF/, '');
  if (input[0] === 0x50 && input[1] === 0x4b && input[2] === 3)
    throw new DataError(0, 'this is a workbook or ZIP archive; save the sheet as "CSV UTF-8", or unpack it');
  if (input[0] === 0x1f && input[1] === 0x8b) throw new DataError(0, 'this file is compressed; unpack it');
  const decoded = decodeText(input);
  if ('text' in decoded) return decoded.text;
  throw new DataError(0, `${decoded.fault}; ${SAVE_AS_UTF8}`);
}

/**
 * Decodes a user's CSV file. Unlike `textOf`, it also accepts Windows-1252, which Excel writes. That encoding is a
 * guess, so `onNote` gets a note for the user, which calls the file `name`. Throws DataError.
 */
export function decodeCsv(
  content: string | Uint8Array,
  name: string,
  onNote: (note: string) => void,
): string {
  const text = typeof content === 'string' ? null : decodeWindows1252(content);
  if (text === null) return textOf(content);
  const at = text.search(/\P{ASCII}/u);
  const from = Math.max(0, at - 20);
  const sample =
    text
      .slice(from, at)
      .split(/[\s,;|"]/)
      .at(-1)! + text.slice(at, at + 20).split(/[\t\r\n ,;|"]/)[0];
  onNote(
    `${name}: this file is not UTF-8, so it is read as Windows-1252; if ${quoted(sample)} looks wrong, ${SAVE_AS_UTF8}`,
  );
  return text;
}

/** Parses a table with a header row. For a file, `input` is the result of `decodeCsv`. Throws DataError. */
export function readCsv(input: string, options: CsvOptions = {}): CsvTable {
  const { headerNames = [], maxRows = 1_000_000 } = options;
  const written = textOf(input).replace(/\r\n?/g, '\n');
  const declared = /^"?sep=(.)"?[^\S\n]*(?=\n)/i.exec(written);
  const text = written.slice(declared?.[0].length ?? 0);
  const keys = new Set(headerNames.map(nameKey));
  const delimiter = declared?.[1] ?? detectDelimiter(text, keys);
  const { rows: all, badQuote } = split(text, delimiter, maxRows + SAMPLE_ROWS);
  if (badQuote > 0)
    throw new DataError(badQuote, 'a quoted cell is not closed properly; write a quote inside a cell as ""');
  if (all.length === 0) throw new DataError(0, 'this file is empty; expected a header row and data');
  const at = headerIndex(all.slice(0, SAMPLE_ROWS), keys);
  const header = all[at]!;
  let columns = header.cells.slice(0, extentOf(header));
  let body = all.slice(at + 1).filter((row) => !isSame(row, header));
  if (body.length > 0 && isUnitsRow(body[0]!)) {
    columns = columns.map((name, i) => withUnit(name, body[0]!.cells[i] ?? ''));
    body = body.slice(1);
  }
  const end = footerIndex(body, columns.length);
  if (end === 0) throw new DataError(header.line, 'there are no rows below this header; add the data');
  if (end > maxRows)
    throw new DataError(0, `this file has more than ${maxRows} rows, which is the limit; use a part of it`);
  const rows = body.slice(0, end).map((row) => fitted(row, columns.length, delimiter));
  return { columns, headerLine: header.line, rows, delimiter, footer: body.slice(end) };
}

/** Reduces a name to lower-case letters and digits, so that `Context Tokens` equals `context_tokens`. */
export function nameKey(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N}]/gu, '');
}

const BRACKETED = /\s*[[(]([^\])]*)[\])]\s*$/;

/** Returns the unit in a column name such as `time (ms)`, in lower case, or ''. */
export function unitOf(column: string): string {
  return BRACKETED.exec(column.normalize('NFKC'))?.[1]!.trim().toLowerCase() ?? '';
}

function keysOf(column: string): string[] {
  return [nameKey(column), nameKey(column.normalize('NFKC').replace(BRACKETED, ''))];
}

/**
 * Returns the index of the column that has the earliest of these names, or -1. Case, spaces, punctuation and a unit in
 * brackets are ignored. Throws DataError if two columns have that name.
 */
export function findColumn(table: CsvTable, names: readonly string[]): number {
  const keys = table.columns.map(keysOf);
  for (const name of names)
    for (const form of [0, 1]) {
      const found = keys.flatMap((key, i) => (key[form] === nameKey(name) ? [i] : []));
      if (found.length > 1)
        throw new DataError(
          table.headerLine,
          `${found.length} columns are named ${quoted(name)}; rename one`,
        );
      if (found.length === 1) return found[0]!;
    }
  return -1;
}

/** Like `findColumn`, but throws DataError if there is no such column. */
export function requireColumn(table: CsvTable, names: readonly string[], remedy = 'rename a column'): number {
  const column = findColumn(table, names);
  if (column >= 0) return column;
  const cause = `there is no column ${quoted(names[0]!)} among ${listed(table.columns)}`;
  throw new DataError(table.headerLine, `${cause}; ${remedy}`);
}

/** Returns up to `most` rows that have content, and the line of the first malformed quote (0 if there is none). */
function split(text: string, delimiter: string, most: number): { rows: CsvRow[]; badQuote: number } {
  const rows: CsvRow[] = [];
  let [position, nextLine, badQuote] = [0, 1, 0];
  Papa.parse<string[]>(text, {
    delimiter,
    newline: '\n',
    comments: '# ',
    step({ data, errors, meta }, parser) {
      // The parser drops comment lines without a callback.
      for (; text.startsWith('# ', position); nextLine++)
        position = text.indexOf('\n', position) + 1 || text.length;
      const line = nextLine;
      for (; position < meta.cursor; position++) if (text.charCodeAt(position) === 10) nextLine++;
      if (errors.length > 0) badQuote = line;
      // After "a, "b"" the parser keeps the quotes, because of the space.
      const cells = data.map((cell) => (/^ +".*" *$/.test(cell) ? cell.trim().slice(1, -1) : cell).trim());
      if (!isDecoration(cells)) rows.push({ line, cells });
      if (badQuote > 0 || rows.length >= most) parser.abort();
    },
  });
  return { rows, badQuote };
}

/** True for a blank row, a rule such as `-----`, and a comment. */
function isDecoration(cells: readonly string[]): boolean {
  if (cells.every((cell) => /^([-=_]{3,})?$/.test(cell))) return true;
  return cells[0]!.startsWith('# ') || (cells.length === 1 && /^#(?![A-Z/\d]+[!?]?$)/.test(cells[0]!));
}

/** Picks the delimiter under which most rows are as wide as the header. */
function detectDelimiter(text: string, keys: ReadonlySet<string>): string {
  const start = text.slice(0, 1 << 18);
  const scores = DELIMITERS.map((delimiter) => {
    const { rows } = split(start, delimiter, SAMPLE_ROWS);
    if (rows.length === 0) return 0;
    const at = headerIndex(rows, keys);
    const { cells } = rows[at]!;
    if (cells.length < 2 || cells.every((cell) => /^[\d.\s]*$/.test(cell))) return 0;
    const matching = rows.slice(at).filter((row) => row.cells.length === cells.length).length;
    return matching + SAMPLE_ROWS * knownNames(rows[at]!, keys);
  });
  const best = Math.max(...scores);
  return DELIMITERS[scores.indexOf(best)]!;
}

function knownNames({ cells }: CsvRow, keys: ReadonlySet<string>): number {
  return keys.size === 0 ? 0 : cells.filter((cell) => keysOf(cell).some((key) => keys.has(key))).length;
}

function headerIndex(rows: readonly CsvRow[], keys: ReadonlySet<string>): number {
  const extents = rows.map(extentOf);
  const widestFirst = extents.toSorted((a, b) => b - a);
  const usual = quantileOfSorted(widestFirst, 0.5)!;
  const known = rows.map((row, i) => (extents[i]! >= usual ? knownNames(row, keys) : 0));
  const most = Math.max(...known);
  return most > 0 ? known.indexOf(most) : extents.findIndex((extent) => extent >= usual);
}

/** The number of cells up to the last one that is not empty. */
function extentOf({ cells }: CsvRow): number {
  return cells.findLastIndex((cell) => cell !== '') + 1;
}

function isSame(row: CsvRow, header: CsvRow): boolean {
  return row.cells.length === header.cells.length && row.cells.every((cell, i) => cell === header.cells[i]);
}

function isUnitsRow({ cells }: CsvRow): boolean {
  return cells.every((cell) => UNIT.test(cell));
}

function withUnit(name: string, unit: string): string {
  return unit === '' || unit === '-' ? name : `${name} (${unit.replace(/^[[(]|[\])]$/g, '')})`;
}

/** Returns the index of the first row of the footer, or the number of rows if there is no footer. */
function footerIndex(rows: readonly CsvRow[], width: number): number {
  let end = rows.length;
  for (let i = end - 1; i > 0 && width > 1 && extentOf(rows[i]!) === 1 && /^\D/.test(rows[i]!.cells[0]!); i--)
    if (rows[i]!.line > rows[i - 1]!.line + 1) end = i;
  return end > 1 && TOTAL.test(rows[end - 1]!.cells.find((cell) => cell !== '')!) ? end - 1 : end;
}

function fitted(row: CsvRow, width: number, delimiter: string): CsvRow {
  if (row.cells.length === width) return row;
  if (extentOf(row) > width) {
    const cause = `this row has ${extentOf(row)} cells, but the header has ${width}`;
    throw new DataError(
      row.line,
      `${cause}; put quotes around a cell that contains ${JSON.stringify(delimiter)}`,
    );
  }
  return { line: row.line, cells: Array.from({ length: width }, (_, i) => row.cells[i] ?? '') };
}
