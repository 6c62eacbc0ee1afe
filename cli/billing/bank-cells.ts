/** Reads the dates, amounts and currencies in a bank statement's cells. */
import { splitAmount } from '../../formats/amounts.ts';
import { isNumber, numberColumn } from '../../formats/csv/csv-numbers.ts';
import type { CsvTable } from '../../formats/csv/csv.ts';
import { DAY_US, parseTimestamp, type Timestamp } from '../../formats/csv/timestamps.ts';

export interface Amount {
  readonly micros: number;
  /** The currency in the cell, or ''. */
  readonly named: string;
}

export const BALANCE =
  /^((opening|closing|alter|neuer|ancien|nouveau) )?(balance|(sub)?total|summe|totaal|solde|kontostand|\p{L}*saldo)( (am|vom|au|on|per|(brought|carried) forward))?\P{L}*$/iu;
export const LINE_BREAK = /\r\n?|\n/;
/** Spreadsheets count days from 30 December 1899. */
const SERIAL_EPOCH_MS = Date.UTC(1899, 11, 30);

/** Returns the currency in a cell or a column's unit, or ''. */
export function currencyNamed(text: string): string {
  const { currency } = splitAmount(`0${text.replace(/^(in|en) /, '').replace(/^euros?$/i, 'EUR')}`);
  return /^([A-Z]{3}|\p{Sc})$/u.test(currency) ? currency : '';
}

export function isAmount(cell: string): boolean {
  const { number, currency } = splitAmount(cell.replace(/^[-+]|-$/g, ''));
  return isNumber(number) && (currency === '' || currencyNamed(currency) !== '');
}

/** Also reads 20270131, and a spreadsheet's number for a day. */
export function parseDay(cell: string): Timestamp | null {
  const text = /^[4-6]\d{4}([.,]\d+)?$/.test(cell)
    ? new Date(SERIAL_EPOCH_MS + (parseInt(cell, 10) * DAY_US) / 1_000).toISOString()
    : cell.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const stamp = parseTimestamp(text);
  return stamp?.date ? stamp : null;
}

/** Returns each row's amount, or NaN, and the currency in its cell. `-5`, `5-`, `(5)`, `5 DR` and `5 S` are negative. */
export function readAmounts(
  table: CsvTable,
  column: number,
  decimal: 'point' | 'comma' | undefined,
): Amount[] {
  const parts = table.rows.map(({ cells }) => {
    const cell = cells[column].normalize('NFKC').replace(/^'|[.,][-–]+(?=\D*$)/g, '');
    const { number, currency } = splitAmount(
      cell.replace(/(?<!\d.*)[-−–+(]|[-−–+)](?!.*\d)|(?<=[\d ])(CR|DR|[SHCD])$/gi, ''),
    );
    const sign = /[-−–(]|[\d ](DR|[SD])$/i.test(cell) ? -1 : 1;
    return { number: isNumber(number) ? number : '', sign, named: currencyNamed(currency) || currency };
  });
  // Only the amounts may settle the decimal mark. A comma as the delimiter is too weak a hint for money.
  const batches: CsvTable[] = [];
  const rows = table.rows.map(({ line }, i) => ({ line, cells: [parts[i].number] }));
  batches.push({ ...table, columns: [table.columns[column]], rows, delimiter: ';', batches });
  const values = numberColumn(batches[0], 0, {
    optional: true,
    max: 1e9,
    decimal: decimal && (decimal === 'point' ? '.' : ','),
    decimalRemedy: 'add --decimal point or --decimal comma',
  });
  return parts.map(({ sign, named }, i) => ({ micros: sign * Math.round(values[i] * 1e6), named }));
}
