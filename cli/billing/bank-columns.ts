/** Gives each column of a bank statement a role: from an option, else from the rules file, else from its name. */
import { matchColumns, nameKey, unitOf, type CsvTable } from '../../formats/csv/csv.ts';
import { DataError, listed, quoted } from '../../formats/csv/data-error.ts';
import { BALANCE, currencyNamed, parseDay } from './bank-cells.ts';
import { layoutKey, ROLES, type BankRule, type Role } from './bank-rules.ts';

/** Column names in English, German, French and Dutch, in order of preference. Other banks get rules, not more names. */
const HEADERS: Record<Exclude<Role, 'ignore'>, string> = {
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

/** Names of a column with the payer's account number. A payee's would suggest a list of outgoing payments. */
const IBAN_NAMES = [
  'iban',
  'payer iban',
  'sender iban',
  'counterparty iban',
  'partner iban',
  'kontonummer/iban',
  'iban zahlungsbeteiligter',
];

const DATE_KEYS = new Set(knownNames('date').map(nameKey));
const AMOUNT_KEYS = new Set(knownNames('amount').map(nameKey));
/** The roles that only one column can have. */
const SINGLE_ROLES: readonly Role[] = ['date', 'amount', 'name'];

export type ColumnOptions = { readonly [R in Role as `${R}Column`]?: string | readonly string[] };

export interface Column {
  /** The header, with the column's number if the header is blank or repeated. */
  readonly label: string;
  /** Null if the column is not understood. */
  role: Role | null;
  /** The distinct values, except for the empty one. */
  readonly values: readonly string[];
}

export interface Layout {
  readonly columns: readonly Column[];
  /** The saved rule for exactly these columns. */
  readonly rule: BankRule | undefined;
  /** The reason why the treasurer must confirm the columns, or ''. */
  readonly doubt: string;
}

/** Returns the names by which the header row can be found. */
export function listHeaderNames(options: ColumnOptions, banks: readonly BankRule[]): string[] {
  return [
    ...ROLES.flatMap((role) => [...knownNames(role), ...chosenNames(role, options)]),
    ...banks.flatMap(({ columns }) => Object.keys(columns)),
  ].filter((name) => /\p{L}/u.test(name));
}

/** Returns true if a row has the names of both a date column and an amount column. */
export function isHeader(cells: readonly string[]): boolean {
  const keys = cells.map(nameKey);
  return keys.some((key) => DATE_KEYS.has(key)) && keys.some((key) => AMOUNT_KEYS.has(key));
}

/** Throws DataError if a necessary column is missing or ambiguous. */
export function findLayout(table: CsvTable, options: ColumnOptions, banks: readonly BankRule[]): Layout {
  const columns = listColumns(table);
  const key = layoutKey(columns.map(({ label }) => label));
  const rule = banks.find((bank) => layoutKey(Object.keys(bank.columns)) === key);
  if (rule === undefined) assignByName(table, columns, options);
  for (const [label, role] of Object.entries(rule?.columns ?? {}))
    columns.find((column) => nameKey(column.label) === nameKey(label))!.role = role;
  assignByOptions(table, columns, options);
  checkRoles(table, columns);
  return { columns, rule, doubt: rule === undefined ? findDoubt(columns, options, banks) : '' };
}

function knownNames(role: Role): string[] {
  if (role === 'ignore') return [];
  return HEADERS[role].split(',').flatMap((name) => [name, name.normalize('NFD').replace(/\p{M}/gu, '')]);
}

function chosenNames(role: Role, options: ColumnOptions): string[] {
  return [options[`${role}Column`] ?? []].flat();
}

function listColumns(table: CsvTable): Column[] {
  const keys = table.columns.map(nameKey);
  const columns = table.columns.map((name, i): Column => ({
    label: keys[i] !== '' && keys.indexOf(keys[i]) === i ? name : `${name} column ${i + 1}`.trim(),
    role: null,
    values: [...new Set(table.rows.map(({ cells }) => cells[i]))].filter(Boolean),
  }));
  // A delimiter at the end of each line does not make a column.
  return table.columns.at(-1) === '' && columns.at(-1)!.values.length === 0 ? columns.slice(0, -1) : columns;
}

/** Returns the columns with this name, or else those that add a unit to it. */
function findNamed(table: CsvTable, name: string): number[] {
  const found = nameKey(name) === '' ? [] : matchColumns(table, [name]);
  const exact = found.filter((i) => nameKey(table.columns[i]) === nameKey(name));
  return exact.length > 0 ? exact : found;
}

function assignByName(table: CsvTable, columns: readonly Column[], options: ColumnOptions): void {
  for (const column of columns) if (BALANCE.test(column.label.replace(/\(.*/, ''))) column.role = 'ignore';
  for (const role of ROLES) {
    const names = knownNames(role);
    const all = matchColumns(table, names);
    // Further dates are harmless. A second amount or name may be the right one, so it gets no role.
    if (role === 'date' || chosenNames(role, options).length > 0)
      for (const i of all) columns[i].role = 'ignore';
    const best = SINGLE_ROLES.includes(role)
      ? names.map((name) => findNamed(table, name)).find((found) => found.length > 0)
      : all;
    for (const i of best ?? []) columns[i].role = role;
  }
  // "Valuta" is a currency in Dutch, and a value date in German.
  for (const column of columns)
    if (column.role === 'currency' && column.values.some((cell) => parseDay(cell) !== null))
      column.role = 'ignore';
  // One account number says nothing about the direction, but two may.
  const ibans = matchColumns(table, IBAN_NAMES).map((i) => columns[i]);
  if (ibans.length === 1 && ibans[0].values.every((cell) => /\d/.test(cell))) ibans[0].role = 'ignore';
}

function assignByOptions(table: CsvTable, columns: readonly Column[], options: ColumnOptions): void {
  const chosen = new Map<Column, Role>();
  for (const role of ROLES)
    for (const name of chosenNames(role, options)) {
      const column = findChosen(table, columns, name, `--${role}-column`);
      const earlier = chosen.get(column) ?? role;
      // The payer is searched for ids and names too, so it can double as the text.
      if (earlier !== role && !(earlier === 'name' && role === 'text'))
        throw new DataError(
          0,
          `--${earlier}-column and --${role}-column both name ${quoted(column.label)}; keep one`,
        );
      chosen.set(column, earlier);
    }
  for (const column of columns) {
    const isReplaced = column.role !== null && chosenNames(column.role, options).length > 0;
    column.role = chosen.get(column) ?? (isReplaced ? 'ignore' : column.role);
  }
}

function findChosen(table: CsvTable, columns: readonly Column[], name: string, option: string): Column {
  const named = findNamed(table, name);
  if (named.length > 1)
    throw new DataError(
      table.headerLine,
      `several columns are named ${quoted(name)}; give ${option} ${named.map((i) => i + 1).join(' or ')}`,
    );
  const column =
    columns[named[0]] ?? columns.find(({ label }, i) => label === name || String(i + 1) === name);
  if (column !== undefined) return column;
  throw new DataError(
    table.headerLine,
    `there is no column ${quoted(name)} among ${listed(table.columns, 40)}; give ${option} a name or a number`,
  );
}

function checkRoles({ headerLine }: CsvTable, columns: readonly Column[]): void {
  const all = listed(
    columns.map(({ label }) => label),
    40,
  );
  for (const role of SINGLE_ROLES) {
    const labels = columns.filter((column) => column.role === role).map(({ label }) => label);
    if (labels.length > 1)
      throw new DataError(
        headerLine,
        `each of ${listed(labels)} could be the ${role}; choose one with --${role}-column`,
      );
    if (labels.length === 0 && role !== 'name')
      throw new DataError(
        headerLine,
        `no column among ${all} is known to hold the ${role}; name it with --${role}-column`,
      );
  }
  if (!columns.some(({ role }) => role === 'name' || role === 'firstName' || role === 'text'))
    throw new DataError(
      headerLine,
      `no column among ${all} is known to name the payer; add --name-column or --text-column`,
    );
}

function findDoubt(columns: readonly Column[], options: ColumnOptions, banks: readonly BankRule[]): string {
  if (columns.some(({ role, values }) => role === null && values.length > 0))
    return 'A column that is not read may hold the direction, the status or the real payer.';
  const name = columns.find(({ role }) => role === 'name');
  const isOverruled = ({ columns: saved }: BankRule): boolean =>
    name !== undefined && saved[name.label] === 'ignore' && columns.every(({ label }) => label in saved);
  if (options.nameColumn === undefined && banks.some(isOverruled))
    return `The rule for a file with more columns says that ${quoted(name!.label)} is not the payer.`;
  const amount = columns.find(({ role }) => role === 'amount')!;
  const unit = unitOf(amount.label);
  if (options.amountColumn === undefined && unit !== '' && currencyNamed(unit) === '')
    return `The unit of ${quoted(amount.label)} is not a currency.`;
  const hasDirection =
    columns.some(({ role }) => role === 'direction' || role === 'debit') ||
    amount.values.some((cell) => cell.startsWith('-'));
  const isPayee = nameKey(name?.label ?? '') === 'payee';
  return isPayee && !hasDirection && options.nameColumn === undefined
    ? 'The file names payees and has no direction, so it may list money that you paid.'
    : '';
}
