/**
 * Reads CSV files as spreadsheets and scripts save them. Papa Parse splits the text. This file finds the delimiter and
 * the header, and separates data from titles and notes. It yields rows in batches, also for JSON Lines (`json-lines.ts`).
 * It uses no Node API. `csv-numbers.ts` converts cells to numbers.
 */
import Papa from 'papaparse';
import { decodeText, SAVE_AS_UTF8, decodeLoosely } from '../text-encoding.ts';
import { DataError, listed, quoted } from './data-error.ts';
import { isJsonLines, splitJsonLines } from './json-lines.ts';
import { quantileOfSorted } from '../../core/kernel/quantile.ts';

export interface CsvRow {
  /** The line on which the row begins, counted from 1. */
  readonly line: number;
  /** Trimmed text. A data row has exactly one cell per column. */
  readonly cells: readonly string[];
}

/** Reads a file's text in pieces, from the beginning on each call. */
export type Texts = () => Iterable<string>;

/** A whole table, or a batch of its rows. */
export interface CsvTable {
  readonly columns: readonly string[];
  readonly headerLine: number;
  /** Never empty. */
  readonly rows: readonly CsvRow[];
  readonly delimiter: string;
  /** Rows below the data that were not read as data: a total, or a footnote after a blank line. */
  readonly footer: readonly CsvRow[];
  readonly isJson: boolean;
  /** All batches of the file. Each iteration reads the file again. */
  readonly batches: Iterable<CsvTable>;
}

export interface CsvOptions {
  /** Column names that identify the header. Without a match, the header is the first row as wide as the data. */
  readonly headerNames?: readonly string[];
  /** Defaults to one million. */
  readonly maxRows?: number;
  /** Reads a blank cell at the end of the header as a column without a name. */
  readonly allowsBlankLastName?: boolean;
}

/** In order of preference. Commas come last, because they also occur in numbers. */
const DELIMITERS = ['\t', ';', '|', ','];
/** The number of rows that are examined to find the delimiter and the header. */
const SAMPLE_ROWS = 200;
const SAMPLE_LENGTH = 1 << 18;
const MAX_ROW_LENGTH = 1 << 23;
const TOTAL = /^((grand |sub)?totals?|sum|summe|gesamt(ergebnis)?|totale|totaal):?$/i;
const UNIT = /^([[(][^\d]*[\])]|[mµμun]?s|sec|seconds|min|h|tokens|-)?$/iu;

/** Decodes a data file. Throws DataError. */
export function textOf(input: string | Uint8Array, encoding?: string): string {
  if (typeof input === 'string') return input.replace(/^\uFEFF/, '');
  if (input[0] === 0x50 && input[1] === 0x4b && input[2] === 3)
    throw new DataError(0, 'this is a workbook or ZIP archive; save the sheet as "CSV UTF-8", or unpack it');
  if (input[0] === 0x1f && input[1] === 0x8b) throw new DataError(0, 'this file is compressed; unpack it');
  const decoded = decodeText(input, encoding);
  if ('text' in decoded) return decoded.text;
  throw new DataError(0, `${decoded.error}; ${SAVE_AS_UTF8}`);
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
  if (typeof content === 'string') return textOf(content);
  const decoded = decodeText(content);
  if ('text' in decoded) return decoded.text;
  // A file with any valid UTF-8 character is UTF-8, and its other bytes are damage.
  if (/[\u0080-\uFFFC]/.test(decodeLoosely(content))) return textOf(content);
  const text = textOf(content, 'windows-1252');
  // Windows-1252 leaves these codes undefined.
  if (/[\u0080-\u009f]/.test(text)) return textOf(content);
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

/** Parses a whole table. For a file, a string is the result of `decodeCsv`. Throws DataError. */
export function readCsv(input: string | Texts, options: CsvOptions = {}): CsvTable {
  const { headerNames = [], maxRows = 1_000_000 } = options;
  const batches: CsvTable[] = [];
  let count = 0;
  const texts = typeof input === 'string' ? () => [textOf(input)] : input;
  for (const batch of readBatches(texts, headerNames, options.allowsBlankLastName)) {
    batches.push(batch);
    count += batch.rows.length;
    if (count > maxRows)
      throw new DataError(0, `this file has more than ${maxRows} rows, which is the limit; use a part of it`);
  }
  return { ...batches.at(-1)!, rows: batches.flatMap(({ rows }) => rows) };
}

/** Streams a table in CSV or JSON Lines. There is at least one batch, and the last has the footer. Throws DataError. */
export function readBatches(
  texts: Texts,
  headerNames: readonly string[],
  allowsBlankLastName = false,
): Iterable<CsvTable> {
  const widthOf = (row: CsvRow): number =>
    Math.min(row.cells.length, extentOf(row) + (allowsBlankLastName ? 1 : 0));
  const keys = new Set(headerNames.map(nameKey));
  function* read(): Generator<CsvTable> {
    let body: CsvRow[] = [];
    let header: CsvRow | undefined;
    let columns: string[] = [];
    for (const { rows, delimiter, fields, isLast } of splitRows(texts, keys)) {
      body = body.concat(rows);
      if (!isLast && body.length < 2 * SAMPLE_ROWS) continue;
      if (body.length === 0) throw new DataError(0, 'this file is empty; expected a header row and data');
      if (header === undefined) {
        header =
          fields === null
            ? body.splice(0, headerIndex(body.slice(0, SAMPLE_ROWS), keys, widthOf) + 1).at(-1)!
            : { line: body[0].line, cells: fields };
        const units = fields === null && body.length > 0 && isUnitsRow(body[0]) ? body.shift()!.cells : [];
        columns = header.cells.slice(0, widthOf(header)).map((name, i) => withUnit(name, units[i] ?? ''));
      }
      const late = fields?.slice(columns.length).find((name) => keys.has(nameKey(name)));
      if (late !== undefined)
        throw new DataError(
          header.line,
          `only much later lines have the field ${quoted(late)}; add it here, as null`,
        );
      columns = fields ?? columns;
      body = body.filter((row) => !isSame(row, header!));
      // The last rows are held back, because they may turn out to be the footer.
      const end = !isLast
        ? body.length - SAMPLE_ROWS
        : fields === null
          ? footerIndex(body, columns.length)
          : body.length;
      if (isLast && end === 0)
        throw new DataError(header.line, 'there are no rows below this header; add the data');
      const data = body.splice(0, end).map((row) => fitted(row, columns.length, delimiter));
      const format = { columns, headerLine: header.line, delimiter, isJson: fields !== null, batches };
      if (end > 0) yield { ...format, rows: data, footer: isLast ? body : [] };
    }
  }
  const batches: Iterable<CsvTable> = { [Symbol.iterator]: read };
  return batches;
}

/** Detects the format, and splits pieces of text into whole rows. `fields` is null for CSV. */
function* splitRows(texts: Texts, keys: ReadonlySet<string>) {
  let pending = '';
  let line = 1;
  let wanted = SAMPLE_LENGTH;
  let delimiter: string | undefined;
  let fields: Map<string, number> | null = null;
  const take = (isLast: boolean) => {
    // A final \r may be half of a line break.
    const end = isLast
      ? pending.length
      : pending.lastIndexOf('\n') + 1 || pending.lastIndexOf('\r', pending.length - 2) + 1;
    let text = pending.slice(0, end).replace(/\r\n?/g, '\n');
    if (line === 1) {
      const declared = /^"?sep=(.)"?[^\S\n]*(?=\n)/i.exec(text);
      text = text.slice(declared?.[0].length ?? 0);
      fields = isJsonLines(pending) ? new Map() : null;
      delimiter = declared?.[1] ?? (fields === null ? detectDelimiter(text, keys) : ',');
    }
    const { rows, badQuote } =
      fields === null
        ? split(text, delimiter!, Infinity, line)
        : { rows: splitJsonLines(text, line, fields), badQuote: 0 };
    if (badQuote > 0 && (isLast || pending.length > MAX_ROW_LENGTH))
      throw new DataError(
        badQuote,
        'a quoted cell is not closed properly; write a quote inside a cell as ""',
      );
    if (end === 0 && pending.length > MAX_ROW_LENGTH)
      throw new DataError(line, 'this line is longer than 8 MiB; expected CSV or JSON Lines');
    // The text may end inside a quoted cell. That row is split again when twice as much of it has arrived.
    let taken = 0;
    if (badQuote > 0) {
      for (; line < badQuote; line++) taken = text.indexOf('\n', taken) + 1;
    } else for (let next; (next = text.indexOf('\n', taken) + 1) > 0; taken = next) line++;
    pending = text.slice(taken) + pending.slice(end);
    wanted = 2 * pending.length;
    return { rows, delimiter: delimiter!, fields: fields && [...fields.keys()], isLast };
  };
  for (const text of texts()) {
    pending += text;
    if (pending.length > wanted) yield take(false);
  }
  yield take(true);
}

const findings = new WeakMap<object, Map<string, unknown>>();

/** Returns the first result of `find` for any row of the table's file. The result is cached under `key`. */
export function findInFile<T>(
  { batches }: CsvTable,
  key: string,
  find: (cells: readonly string[]) => T | undefined,
): T | undefined {
  const search = (): T | undefined => {
    for (const { rows } of batches) {
      const row = rows.find(({ cells }) => find(cells) !== undefined);
      if (row !== undefined) return find(row.cells);
    }
    return undefined;
  };
  const known = findings.get(batches) ?? new Map<string, unknown>();
  if (!known.has(key)) findings.set(batches, known.set(key, search()));
  return known.get(key) as T | undefined;
}

/** Reduces a name to lower-case letters and digits, so that `Context Tokens` equals `context_tokens`. */
export function nameKey(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N}]/gu, '');
}

/** Removes the differences between two spellings that a reader cannot see, such as a no-break space. */
export function plainText(cell: string): string {
  if (/^[!-~]*$/.test(cell)) return cell;
  return cell
    .normalize('NFC')
    .replace(/[\u00ad\u200b\u200e\u200f\u2060\ufeff]/g, '')
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim();
}

/** True for the label of a row of sums. */
export function isTotal(cell: string): boolean {
  return TOTAL.test(cell);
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

/** Returns the indexes of all columns that have one of these names. */
export function matchColumns({ columns }: CsvTable, names: readonly string[]): number[] {
  const keys = new Set(names.map(nameKey));
  return [...columns.keys()].filter((i) => keysOf(columns[i]).some((key) => keys.has(key)));
}

/** Like `findColumn`, but throws DataError if there is no such column. */
export function requireColumn(table: CsvTable, names: readonly string[], remedy = 'rename a column'): number {
  const column = findColumn(table, names);
  if (column >= 0) return column;
  const cause = `there is no column ${quoted(names[0]!)} among ${listed(table.columns)}`;
  throw new DataError(table.headerLine, `${cause}; ${remedy}`);
}

/** Returns up to `most` rows that have content, and the line of the first malformed quote (0 if there is none). */
function split(
  text: string,
  delimiter: string,
  most: number,
  firstLine = 1,
): { rows: CsvRow[]; badQuote: number } {
  const rows: CsvRow[] = [];
  let position = 0;
  let nextLine = firstLine;
  let badQuote = 0;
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
      if (badQuote === 0 && !isDecoration(cells)) rows.push({ line, cells });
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
  const start = text.slice(0, SAMPLE_LENGTH);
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

function headerIndex(rows: readonly CsvRow[], keys: ReadonlySet<string>, widthOf = extentOf): number {
  const extents = rows.map(extentOf);
  const widestFirst = extents.toSorted((a, b) => b - a);
  const usual = quantileOfSorted(widestFirst, 0.5)!;
  const known = rows.map((row) => (widthOf(row) >= usual ? knownNames(row, keys) : 0));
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
