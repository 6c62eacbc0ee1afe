/** Sorts the rows of a bank's or a spreadsheet's CSV file into payments, outgoing rows and others. */
import { isMissing } from '../../formats/csv/csv-numbers.ts';
import { readCsv, unitOf, type CsvTable } from '../../formats/csv/csv.ts';
import { DataError, quoted } from '../../formats/csv/data-error.ts';
import { DAY_US, orderOf, wallUs, type DateOrder, type Timestamp } from '../../formats/csv/timestamps.ts';
import { BALANCE, currencyNamed, parseDay, readAmounts } from './bank-cells.ts';
import { findLayout, isHeader, listHeaderNames, type ColumnOptions, type Layout } from './bank-columns.ts';
import { findSplitAmounts } from './bank-commas.ts';
import { checkHeader, checkRows, findHeaderError } from './bank-header.ts';
import { createMarkerReader, mergeMarkerValues } from './bank-markers.ts';
import type { BankRule, Role } from './bank-rules.ts';

const MAX_ROWS = 50_000;
const MAX_COLUMNS = 500;

type Notation = Omit<BankRule, 'columns'>;
export type StatementOptions = ColumnOptions & Notation;

export interface BankRow {
  readonly line: number;
  readonly payer: string;
  readonly text: string;
  readonly cells: readonly string[];
}

export interface BankTransfer extends BankRow {
  /** The start in UTC of the day that the file states. Spreadsheets drop times and zones, so these are ignored. */
  readonly wallUs: number;
  readonly micros: number;
}

export interface BankPayment extends BankTransfer {
  /** The reasons why the row's amount, direction or completion is uncertain. */
  readonly doubts: readonly string[];
}

/** A row that cannot be entered. It is flagged if it may affect a member's balance. */
export interface OtherRow extends BankRow {
  readonly state: 'ignored' | 'flagged';
  readonly reasons: readonly string[];
}

export interface Statement {
  readonly layout: Layout;
  /** The saved notation, with the options applied. */
  readonly notation: Notation;
  readonly payments: BankPayment[];
  /** Their amounts are negative. An unreadable day or amount is NaN. */
  readonly outgoing: BankTransfer[];
  readonly others: OtherRow[];
}

/** Throws DataError if the columns or the notation of the file are unclear. */
export function readStatement(
  csv: string,
  currency: string,
  nowUs: number,
  options: StatementOptions = {},
  banks: readonly BankRule[] = [],
): Statement {
  const table = readTable(csv, listHeaderNames(options, banks));
  if (table.columns.length > MAX_COLUMNS)
    throw new DataError(table.headerLine, `there are more than ${MAX_COLUMNS} columns; export fewer`);
  checkHeader(csv, table);
  const layout = findLayout(table, options, banks);
  if (!table.isJson) checkRows(csv, table, layout);
  const notation: Notation = {
    ...mergeMarkerValues(layout, options),
    dates: options.dates ?? layout.rule?.dates,
    decimal: options.decimal ?? layout.rule?.decimal,
  };
  const statement: Statement = { layout, notation, payments: [], outgoing: [], others: [] };
  for (const row of readRows(csv, table, statement, currency, nowUs)) {
    if ('state' in row) statement.others.push(row);
    else if ('doubts' in row) statement.payments.push(row);
    else statement.outgoing.push(row);
  }
  for (const row of table.footer)
    statement.others.push({ ...row, payer: '', text: '', state: 'ignored', reasons: ['footer'] });
  return statement;
}

function readTable(csv: string, headerNames: readonly string[]): CsvTable {
  try {
    return readCsv(csv, { headerNames, maxRows: MAX_ROWS, allowsBlankLastName: true });
  } catch (error) {
    if (!(error instanceof DataError) || error.line === 0) throw error;
    throw findHeaderError(csv, error.line) ?? error;
  }
}

function readRows(
  csv: string,
  table: CsvTable,
  { layout, notation }: Statement,
  currency: string,
  nowUs: number,
): (BankPayment | BankTransfer | OtherRow)[] {
  const indexOf = (role: Role): number => layout.columns.findIndex((column) => column.role === role);
  const stamps = table.rows.map(({ cells }) => parseDay(cells[indexOf('date')]));
  const order = notation.dates ?? stamps.map(orderOf).find(Boolean);
  const amounts = readAmounts(table, indexOf('amount'), notation.decimal);
  const splitAmounts = findSplitAmounts(csv, table, indexOf('amount'), notation.decimal);
  const debits =
    indexOf('debit') < 0 ? null : tryReading(() => readAmounts(table, indexOf('debit'), notation.decimal));
  const unit = currencyOfHeader(table.columns[indexOf('amount')]);
  const readDirection = createMarkerReader('direction', layout, notation);
  const readStatus = createMarkerReader('status', layout, notation);
  return table.rows.map(({ line, cells }, i) => {
    const cellsOf = (role: Role): string[] => cells.filter((_, at) => layout.columns[at]?.role === role);
    const payer = [...cellsOf('firstName'), ...cellsOf('name')].join(' ').trim();
    const row: BankRow = { line, payer, text: cellsOf('text').join(' ').trim(), cells };
    const ignore = (reason: string): OtherRow => ({ ...row, state: 'ignored', reasons: [reason] });
    const flag = (reason: string): OtherRow => ({ ...row, state: 'flagged', reasons: [reason] });
    const [date] = cellsOf('date');
    const [amount] = cellsOf('amount');
    const stamp = stamps[i];
    const { micros, named } = amounts[i];
    if (stamp === null && isHeader(cells))
      throw new DataError(line, 'a table with other columns begins here; put all rows under one header');
    if ((payer === '' || stamp === null ? cells : [payer]).some((cell) => BALANCE.test(cell)))
      return ignore('balance');

    const status = readStatus(cells);
    if (status.isExcluded) return ignore('not booked');
    const direction = readDirection(cells);
    const hasDebit = cellsOf('debit').some((cell) => /[1-9]/.test(cell));
    if (micros < 0 || direction.isExcluded || (hasDebit && !(micros > 0)))
      return {
        ...row,
        wallUs: (stamp && tryReading(() => readDay(stamp, order, date, line))) ?? NaN,
        micros: -Math.abs(micros || (debits?.[i].micros ?? NaN)),
      };

    const joined = splitAmounts.at(i);
    const splitDoubt =
      joined && `the amount may be ${joined}, split at its comma; if so, put quotes around it in the file`;
    if (micros === 0 && splitDoubt) return flag(splitDoubt);
    if (micros === 0 || (isMissing(amount) && stamp === null)) return ignore('no amount');
    if (Number.isNaN(micros)) return flag(`${quoted(amount)} is not an amount; correct the cell`);
    const foreign = [named, unit, ...cellsOf('currency').map((cell) => currencyNamed(cell) || cell)].find(
      (stated) => stated !== '' && stated !== currency && !(stated === '$' && currency.endsWith('D')),
    );
    if (foreign !== undefined)
      return flag(`the amount is in ${quoted(foreign)}; enter its value in ${currency} with ledger pay`);
    if (stamp === null) return flag(`${quoted(date)} is not a date; write it like 2027-01-31`);
    const dayUs = readDay(stamp, order, date, line);
    if (dayUs < 0 || dayUs > nowUs + DAY_US)
      return flag(`${quoted(date)} is ${dayUs < 0 ? 'before 1970' : 'in the future'}`);
    const doubts = [...direction.doubts, ...status.doubts];
    if (splitDoubt) doubts.push(splitDoubt);
    if (hasDebit || cellsOf('debit').some((cell) => !isMissing(cell) && !cell.includes('0')))
      doubts.push('the debit column is filled in too');
    return { ...row, wallUs: dayUs, micros, doubts };
  });
}

/** Returns the currency in a header such as `Amount (€)` or `Amount CZK`, or ''. */
function currencyOfHeader(header: string): string {
  const last = header.split(' ').at(-1)!;
  return Intl.supportedValuesOf('currency').includes(last) ? last : currencyNamed(unitOf(header));
}

function readDay(stamp: Timestamp, order: DateOrder | undefined, cell: string, line: number): number {
  if (stamp.needsOrder && order === undefined && stamp.date![1] !== stamp.date![2])
    throw new DataError(
      line,
      `${quoted(cell)} could have the day or the month first; add --dates day-first or --dates month-first`,
    );
  return wallUs({ ...stamp, us: 0 }, order, cell, line);
}

/** Returns null instead of throwing DataError. Outgoing rows are never entered, so they need not be readable. */
function tryReading<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof DataError) return null;
    throw error;
  }
}
