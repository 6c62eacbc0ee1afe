/** Reads a CSV table of measured inference times, in the columns of Splitwise's `perf_model.csv`. */
import { MAX_POINT_SIZE, MAX_POINT_US } from '../base/profile-schema.ts';
import { numberColumn, type DecimalMark } from '../../../formats/csv/csv-numbers.ts';
import {
  findColumn,
  nameKey,
  readCsv,
  requireColumn,
  unitOf,
  type CsvTable,
} from '../../../formats/csv/csv.ts';
import { DataError, listed, quoted } from '../../../formats/csv/data-error.ts';

/** One measured run of `batch` equal requests. */
export interface TimingRow {
  readonly batch: number;
  /** Prompt tokens of each request. */
  readonly promptTokens: number;
  /** The time until the first token, and the time of each further token. */
  readonly prefillUs: number;
  readonly decodeUs: number;
}

export interface TimingOptions {
  readonly model?: string | undefined;
  readonly hardware?: string | undefined;
  readonly tensorParallel?: number | undefined;
  readonly decimal?: DecimalMark | undefined;
}

export interface TimingTable {
  readonly rows: readonly TimingRow[];
  /** The model, hardware and tensor parallelism of the rows, as far as the table names them. */
  readonly labels: readonly string[];
  readonly model?: string;
}

const COLUMNS = ['batch_size', 'prompt_size', 'prompt_time', 'token_time'];
const MAX_ROWS = 100_000;
const MICROSECONDS: Readonly<Record<string, number>> = { us: 1, μs: 1, ms: 1e3, s: 1e6 };

/** Returns the rows of one model on one kind of machine. Throws DataError, also if the filters leave several kinds. */
export function readTimingTable(content: string, options: TimingOptions = {}): TimingTable {
  let table = readCsv(content, { headerNames: COLUMNS, maxRows: MAX_ROWS });
  const [batch, prompt, prefill, decode] = COLUMNS.map((name) => requireColumn(table, [name]));
  if (table.rows.length === 0) throw new DataError(0, 'the table has no measurements; add some rows');
  const format = { decimal: options.decimal, decimalRemedy: 'pass --decimal point or --decimal comma' };
  const wholeNumbers = (column: number): number[] =>
    numberColumn(table, column, { ...format, whole: true, min: 1, max: MAX_POINT_SIZE });
  const labels: string[] = [];
  for (const name of ['model', 'hardware'] as const) {
    const column = findColumn(table, [name]);
    if (column < 0 && options[name] === undefined) continue;
    const at = requireColumn(table, [name], `omit --${name}`);
    const values = table.rows.map(({ cells }) => cells[at]);
    table = select(table, name, values, options[name]);
    labels.push(table.rows[0].cells[at]);
  }
  if (findColumn(table, ['tensor_parallel']) >= 0 || options.tensorParallel !== undefined) {
    const values = wholeNumbers(requireColumn(table, ['tensor_parallel'], 'omit --tensor-parallel'));
    table = select(table, 'tensor-parallel', values.map(String), options.tensorParallel?.toString());
    labels.push(`tp${options.tensorParallel ?? values[0]}`);
  }
  const [batches, prompts] = [batch, prompt].map(wholeNumbers);
  const [prefills, decodes] = [prefill, decode].map((column) => {
    const times = numberColumn(table, column, { ...format, units: unitsOf(table, column) });
    const bad = times.findIndex((us) => us < 1 || us > MAX_POINT_US);
    if (bad < 0) return times;
    const { line, cells } = table.rows[bad];
    const where = `${quoted(cells[column])} in column ${quoted(table.columns[column])}`;
    throw new DataError(line, `${where} is not a time from 1us to 1h; correct the cell or delete the row`);
  });
  const rows = table.rows.map(({ line }, i) => {
    if (batches[i] * prompts[i] > MAX_POINT_SIZE)
      throw new DataError(line, `the batch has more than ${MAX_POINT_SIZE} prompt tokens; correct the row`);
    return { batch: batches[i], promptTokens: prompts[i], prefillUs: prefills[i], decodeUs: decodes[i] };
  });
  return { rows, labels, ...(findColumn(table, ['model']) >= 0 && { model: labels[0] }) };
}

/** Keeps the rows whose value is `wanted`. Without `wanted`, all rows must have the same value. */
function select(table: CsvTable, flag: string, values: readonly string[], wanted?: string): CsvTable {
  const empty = values.indexOf('');
  if (empty >= 0)
    throw new DataError(table.rows[empty].line, `the ${flag} is empty; fill in the cell or delete the row`);
  const keyOf = (value: string): string => value.normalize('NFKC').toLowerCase();
  const kinds = [...new Map(values.map((value) => [keyOf(value), value])).values()];
  if (wanted === undefined) {
    if (kinds.length === 1) return table;
    throw new DataError(0, `the table has rows for ${listed(kinds)}; choose one with --${flag}`);
  }
  const rows = table.rows.filter((_, i) => keyOf(values[i]) === keyOf(wanted));
  if (rows.length > 0) return { ...table, rows };
  throw new DataError(0, `no row matches --${flag} ${quoted(wanted)}; choose one of ${listed(kinds)}`);
}

/** Times are in milliseconds, unless the column's name or a cell gives another unit. */
function unitsOf({ columns, headerLine }: CsvTable, column: number): Readonly<Record<string, number>> {
  const unit = nameKey(unitOf(columns[column])) || 'ms';
  if (!Object.hasOwn(MICROSECONDS, unit))
    throw new DataError(headerLine, `column ${quoted(columns[column])} has an unknown unit; use us, ms or s`);
  return { ...MICROSECONDS, '': MICROSECONDS[unit] };
}
