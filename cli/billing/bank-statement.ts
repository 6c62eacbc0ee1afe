/** Reads incoming payments from a CSV file of a bank or a spreadsheet. */
import { splitAmount } from '../../formats/amounts.ts';
import { isMissing, isNumber, numberColumn } from '../../sim/scenario/data/csv-numbers.ts';
import { matchColumns, readCsv, requireColumn, unitOf, type CsvTable } from '../../sim/scenario/data/csv.ts';
import { DataError, listed, quoted } from '../../sim/scenario/data/data-error.ts';
import {
  DAY_US,
  orderOf,
  parseTimestamp,
  wallUs,
  type DateOrder,
  type Timestamp,
} from '../../sim/scenario/data/timestamps.ts';

/** Column names in English, German, French and Dutch, in order of preference. */
const HEADERS = {
  date: 'booking date,buchungstag,buchungsdatum,buchung,date de comptabilisation,date comptable,boekingsdatum,boekdatum,date,datum,posting date,completed date,transaction date,payment date,paid on,date opération,date d’opération,date de l’opération,dateop,transactiedatum,value date,valutadatum,wertstellung,date de valeur',
  amount:
    'credit,credit amount,paid in,money in,deposit,deposits,haben,gutschrift,eingang,crédit,crédit euros,bij,amount,betrag,umsatz,umsatz in eur,montant,bedrag,transactiebedrag,paid',
  name: 'payer,payer name,member,counterparty,counterparty name,partner name,sender,zahlungspflichtiger,begünstigter/zahlungspflichtiger,beguenstigter/zahlungspflichtiger,auftraggeber,auftraggeber/empfänger,begünstigter/auftraggeber,name zahlungsbeteiligter,mitglied,émetteur,tiers,naam tegenpartij,naam/omschrijving,name,nom,naam,from,payee,last name,surname,nachname,achternaam',
  firstName: 'first name,vorname,prénom,voornaam',
  text: 'reference,payment reference,description,transaction description,details,memo,text,note,purpose,id,account,verwendungszweck,buchungstext,libellé,libellé opération,label,référence,motif,communication,omschrijving,omschrijving-1,mededeling,mededelingen',
  debit:
    'debit,debit amount,paid out,money out,withdrawal,withdrawals,soll,belastung,ausgang,débit,débit euros,af',
  direction:
    'af bij,bij af,debit/credit,credit/debit,credit debit indicator,d/c,c/d,dr/cr,cr/dr,soll/haben,soll/haben-kennzeichen,s/h,sens,direction,type,transaction type,umsatztyp',
  currency: 'currency,ccy,währung,waehrung,devise,munt,muntsoort,valuta',
  status: 'status,state,info,statut',
};
type Field = keyof typeof HEADERS;

const MAX_ROWS = 50_000;
const OUTGOING = /^(d|dr|dbit|d[eé]bit|debet|out|outgoing|withdrawal|s|soll|ausgang|af)$/i;
const UNBOOKED = /pending|declined|reverted|failed|cancell?ed|vorgemerkt|storniert|en attente/i;
const BALANCE =
  /^((opening|closing|alter|neuer|ancien|nouveau) )?(balance|(sub)?total|summe|totaal|solde|kontostand|\p{L}*saldo)( (am|vom|au|on|per|(brought|carried) forward))?\P{L}*$/iu;
/** Spreadsheets count days from 30 December 1899. */
const SERIAL_EPOCH_MS = Date.UTC(1899, 11, 30);

export type StatementOptions = { readonly [F in Field as `${F}Column`]?: string } & {
  readonly dates?: DateOrder;
  readonly decimal?: 'point' | 'comma';
};

export interface BankPayment {
  readonly line: number;
  /** The start in UTC of the day that the file states. Spreadsheets drop times and zones, so these are ignored. */
  readonly wallUs: number;
  readonly micros: number;
  readonly payer: string;
  readonly text: string;
}

/** A row that cannot be entered. It is flagged if it may be a member's payment. */
interface OtherRow {
  readonly line: number;
  readonly state: 'ignored' | 'flagged';
  readonly reason: string;
}

export interface Statement {
  /** The names of the columns that were read. */
  readonly columns: readonly string[];
  readonly payments: BankPayment[];
  readonly others: OtherRow[];
}

/** Throws DataError if the columns or the notation of the file are unclear. */
export function readStatement(
  csv: string,
  currency: string,
  nowUs: number,
  options: StatementOptions = {},
): Statement {
  const headerNames = (Object.keys(HEADERS) as Field[]).flatMap((field) => headersOf(field, options));
  const table = readCsv(csv, { headerNames, maxRows: MAX_ROWS });
  const at = findColumns(table, options);
  const stamps = table.rows.map(({ cells }) => parseDay(cells[at.date[0]]));
  const order = options.dates ?? stamps.map(orderOf).find(Boolean);
  const amounts = readAmounts(table, at.amount[0], options);
  const unit = currencyNamed(unitOf(table.columns[at.amount[0]]));
  const rows = table.rows.map(({ line, cells }, i): BankPayment | OtherRow => {
    const cellsOf = (field: Field): string[] => at[field].map((column) => cells[column]);
    const ignore = (reason: string): OtherRow => ({ line, state: 'ignored', reason });
    const flag = (reason: string): OtherRow => ({ line, state: 'flagged', reason });
    const [date] = cellsOf('date');
    const [amount] = cellsOf('amount');
    const stamp = stamps[i];
    const { micros, named } = amounts[i];
    const payer = [...cellsOf('firstName'), ...cellsOf('name')].join(' ').trim();
    if ((payer === '' || stamp === null ? cells : [payer]).some((cell) => BALANCE.test(cell)))
      return ignore('balance');
    const isDebit = !(micros > 0) && cellsOf('debit').some((cell) => /[1-9]/.test(cell));
    if (micros < 0 || isDebit || cellsOf('direction').some((cell) => OUTGOING.test(cell)))
      return ignore('outgoing');
    if (cellsOf('status').some((cell) => UNBOOKED.test(cell))) return ignore('not booked');
    if (micros === 0 || (isMissing(amount) && stamp === null)) return ignore('no amount');
    if (Number.isNaN(micros)) return flag(`${quoted(amount)} is not an amount; correct the cell`);
    const stated = named || unit || cellsOf('currency').map(currencyNamed).find(Boolean) || currency;
    if (stated !== currency && !(stated === '$' && currency.endsWith('D')))
      return flag(`the amount is in ${stated}; enter its value in ${currency} with ledger pay`);
    if (stamp === null) return flag(`${quoted(date)} is not a date; write it like 2027-01-31`);
    if (stamp.needsOrder && order === undefined && stamp.date![1] !== stamp.date![2])
      throw new DataError(
        line,
        `${quoted(date)} could have the day or the month first; add --dates day-first or --dates month-first`,
      );
    const dayUs = wallUs({ ...stamp, us: 0 }, order, date, line);
    if (dayUs < 0 || dayUs > nowUs + DAY_US)
      return flag(`${quoted(date)} is ${dayUs < 0 ? 'before 1970' : 'in the future'}`);
    return { line, wallUs: dayUs, micros, payer, text: cellsOf('text').join(' ').trim() };
  });
  const footer = table.footer.map(({ line }): OtherRow => ({ line, state: 'ignored', reason: 'footer' }));
  return {
    columns: [...new Set(Object.values(at).flat())].map((column) => table.columns[column]),
    payments: rows.filter((row) => 'micros' in row),
    others: [...rows.filter((row) => 'state' in row), ...footer],
  };
}

function headersOf(field: Field, options: StatementOptions): string[] {
  const chosen = options[`${field}Column`];
  if (chosen !== undefined) return [chosen];
  return HEADERS[field].split(',').flatMap((name) => [name, name.normalize('NFD').replace(/\p{M}/gu, '')]);
}

function findColumns(table: CsvTable, options: StatementOptions): Record<Field, number[]> {
  const find = (field: Field): number[] => {
    const names = headersOf(field, options);
    const found = matchColumns(table, names);
    const isSingle = field === 'date' || field === 'amount' || (field === 'name' && found.length > 0);
    return isSingle || options[`${field}Column`] !== undefined
      ? [
          requireColumn(
            table,
            found.length > 0 ? names : [options[`${field}Column`] ?? field],
            `name it with --${field}-column`,
          ),
        ]
      : found;
  };
  const at = Object.fromEntries(Object.keys(HEADERS).map((field) => [field, find(field as Field)])) as Record<
    Field,
    number[]
  >;
  if (at.name.length + at.firstName.length + at.text.length === 0)
    throw new DataError(
      table.headerLine,
      `no column among ${listed(table.columns)} is known to name the payer; add --name-column or --text-column`,
    );
  return at;
}

/** Returns the currency in a cell or a column's unit, or ''. A column "Valuta" may also hold dates. */
function currencyNamed(text: string): string {
  const { currency } = splitAmount(`0${text.replace(/^(in|en) /, '').replace(/^euros?$/i, 'EUR')}`);
  return /^([A-Z]{3}|\p{Sc})$/u.test(currency) ? currency : '';
}

/** Also reads 20270131, and a spreadsheet's number for a day. */
function parseDay(cell: string): Timestamp | null {
  const text = /^[4-6]\d{4}([.,]\d+)?$/.test(cell)
    ? new Date(SERIAL_EPOCH_MS + (parseInt(cell, 10) * DAY_US) / 1_000).toISOString()
    : cell.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const stamp = parseTimestamp(text);
  return stamp?.date ? stamp : null;
}

/** Returns each row's amount, or NaN, and the currency in its cell. `-5`, `5-`, `(5)`, `5 DR` and `5 S` are negative. */
function readAmounts(
  table: CsvTable,
  column: number,
  { decimal }: StatementOptions,
): { micros: number; named: string }[] {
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
