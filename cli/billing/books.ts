/** `watershed ledger`: prints a cluster's prices and books, or exports them as CSV. */
import { dirname, join, parse as parsePath } from 'node:path';
import {
  deriveBooks,
  reversedTransactions,
  type Books,
  type Transaction,
} from '../../core/economy/billing/bookkeeping.ts';
import { PURPOSES, entriesOf } from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import type { Records } from '../../core/economy/ledger/records.ts';
import { LiveIds, type Identity } from '../../live/base/identity.ts';
import { formatMonth } from '../../live/base/months.ts';
import { decimalOf, formatAmount } from '../../live/client/amount-text.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { currencyOf, namesOf, readLedger, type LedgerReport } from '../../live/client/ledger-client.ts';
import { readTransfers, type Transfer, type Transfers } from '../../live/client/settlement-client.ts';
import { BYTE_ORDER_MARK, csvOf } from '../../formats/csv-writer.ts';
import {
  ClusterClient,
  keyFolder,
  readerIdentityOf,
  type ClusterOptions,
} from '../connection/cluster-client.ts';
import { formatTime } from '../governance/format.ts';
import { alignColumns, COLUMNS, printError, escapeControls, printLine } from '../terminal/lines.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { labelOf } from './account-names.ts';
import { CHECK_BRIDGE, warnIfIncomplete } from './incomplete.ts';
import { findPause } from './incomplete-books.ts';
import { describePrices } from './prices.ts';
import { EXIT_TEMPORARY_FAILURE, UsageError } from '../terminal/usage.ts';
import { isoTime, printJson, type JsonOption } from '../terminal/json.ts';
import { tariffsToJson } from './billing-json.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface BooksOptions extends ClusterOptions, JsonOption {
  readonly csv?: string;
  readonly excel?: boolean;
  readonly names?: boolean;
  readonly export?: string;
  readonly force?: boolean;
}

export async function showBooks(options: BooksOptions): Promise<number> {
  const { csv, export: priceFile, force, excel = false } = options;
  if (excel && csv === undefined) throw new UsageError('--excel requires --csv FILE');
  if (options.names === true && csv === undefined) throw new UsageError('--names requires --csv FILE');
  const files = csv === undefined ? [] : [csv, accountsFileOf(csv)];
  for (const file of [...files, priceFile ?? []].flat()) checkOutput(file, force);
  const ids = new LiveIds([]);
  const at = new ClusterClient(options);
  const { url, log } = await at.read(ids);
  const reader = readerIdentityOf(options, log.genesis.cluster);
  const ledger = await readLedger(at.nodesOf('gateway'), reader, ids);
  const { records, bills, billing, wallUs } = ledger;
  if (priceFile !== undefined) {
    writeOutput(priceFile, Buffer.from(`${JSON.stringify(ledger.prices, null, 1)}\n`), force);
    printLine(`Tariffs of ${ledger.cluster} written to ${priceFile}.`);
    if (csv === undefined) return 0;
  }
  if (csv !== undefined && records === null)
    throw new UsageError(
      `only operators may read the journal of ${ledger.cluster}; pass an operator's key with --key`,
    );
  // If --node was a URL, query the bridges of that node's whole cluster.
  const whole = at.clusters.includes(ledger.cluster)
    ? new ClusterClient({ ...options, node: ledger.cluster })
    : at;
  const { transfers, incomplete: transfersGap } = await findTransfers(whole, reader, ledger);
  // Only the journal shows reversed entries, each with its counter-entry.
  const reversed = records === null || csv === undefined ? [] : reversedTransactions(ids, records);
  const others = [...bills, ...transfers.map(transactionOf), ...reversed];
  const books =
    records && deriveBooks(ids, { ...records, subscriptions: new Map() }, billing, wallUs, others);
  if (ledger.silent.length > 0)
    printError(`The books may be incomplete: ${escapeControls(ledger.silent.join(', '))} did not answer.`);
  warnIfIncomplete(ledger, 'The books');
  warnIfIncomplete({ incomplete: transfersGap }, 'Payments between clusters', CHECK_BRIDGE);
  if (books === null && records !== null) throw new UsageError('the totals are too large to compute exactly');
  if (csv !== undefined) {
    const [journal = '', accounts = ''] = files;
    const texts = textsOf(ledger, records!, transfers, ids);
    const names = new Map(
      [...namesOf(ledger, ids)].map(([peer, name]) => [OF_SUBSCRIBER + ids.idOf(peer), name]),
    );
    const format = (rows: Rows): Buffer =>
      toCsv(options.names === true ? withNames(rows, names) : rows, excel);
    writeOutput(journal, format(journalOf(ledger, books!, texts)), force);
    writeOutput(accounts, format(accountsOf(ledger, books!)), force);
    printLine(
      `${counted(books!.transactions.length, 'transaction')} written to ${journal}, and account balances to ${accounts}`,
    );
    const pause = await findPause({ url, log, ids, folder: keyFolder(options, ledger.cluster) });
    if (pause !== null)
      printError(
        `The books may be incomplete: ${escapeControls(pause.missing)} must still resubmit after a restore.`,
      );
    // The files cannot carry a warning, so a script must learn of it from the exit code.
    return (ledger.incomplete ?? transfersGap ?? pause) === null ? 0 : EXIT_TEMPORARY_FAILURE;
  }
  if (options.json) {
    printJson(booksToJson({ ...ledger, incomplete: ledger.incomplete ?? transfersGap }, books));
    return 0;
  }
  printLine(`${ledger.cluster}, as reported by ${escapeControls(ledger.node)} at ${formatTime(wallUs)}`);
  if (ledger.tariffs.length === 0) {
    printLine('There is no tariff yet, so use is free. To set prices: watershed ledger tariff');
    return 0;
  }
  describePrices(ledger);
  if (books === null) describeSums(ledger);
  else describeBooks(ledger, books, records!, ids);
  return 0;
}

/** Only operators get `books`. Other readers get the balances without debits and credits. */
function booksToJson(ledger: LedgerReport, books: Books | null): object {
  const accounts =
    books === null
      ? Object.entries(ledger.balances ?? {}).map(([account, balanceMicros]) => ({ account, balanceMicros }))
      : [...sumsOf(books)].map(([account, { debit, credit }]) => ({
          account,
          debitMicros: debit,
          creditMicros: credit,
          balanceMicros: debit - credit,
        }));
  return {
    cluster: ledger.cluster,
    asOf: isoTime(ledger.wallUs),
    currency: currencyOf(ledger),
    incomplete: ledger.incomplete,
    unreachable: ledger.silent,
    tariffs: tariffsToJson(ledger),
    accounts,
  };
}

/** Reads payments between clusters, which only bridges record and only operators may read. */
async function findTransfers(at: ClusterClient, reader: Identity, ledger: LedgerReport): Promise<Transfers> {
  if (ledger.records === null) return { transfers: [], incomplete: null };
  try {
    return await readTransfers(at.findNodes('bridge'), reader, currencyOf(ledger));
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    return { transfers: [], incomplete: error.message };
  }
}

function transactionOf({ cluster, micros, wallUs, reference }: Transfer): Transaction {
  const entries = [
    { account: 'cash', micros },
    { account: `settlement ${cluster}`, micros: -micros },
  ];
  return { wallUs, about: `settlement ${cluster} ${reference}`.trimEnd(), entries };
}

/** Prints the totals that anyone may see, without individual accounts. */
function describeSums({ balances, tariffs }: LedgerReport): void {
  const rows = Object.entries(balances ?? {}).map(([account, micros]) => [account, formatAmount(micros, '')]);
  if (rows.length === 0) return;
  printLine(`\nBooks, in ${currencyOf({ tariffs })}`);
  for (const line of alignColumns(rows, COLUMNS - 2)) printLine(`  ${line}`);
}

interface Sums {
  debit: number;
  credit: number;
}

function sumsOf({ transactions }: Books): Map<string, Sums> {
  const sums = new Map<string, Sums>();
  for (const { account, micros } of transactions.flatMap(({ entries }) => entries)) {
    const sum = sums.get(account) ?? { debit: 0, credit: 0 };
    if (micros > 0) sum.debit += micros;
    else sum.credit -= micros;
    sums.set(account, sum);
  }
  return sums;
}

const OF_SUBSCRIBER = 'subscriber ';

function describeBooks(ledger: LedgerReport, books: Books, records: Records, ids: LiveIds): void {
  const sums = sumsOf(books);
  const own = [...sums].filter(([account]) => account.startsWith(OF_SUBSCRIBER));
  const others = [...sums].filter(([account]) => !account.startsWith(OF_SUBSCRIBER));
  const all = own.reduce(
    (sum, [, { debit, credit }]) => ({ debit: sum.debit + debit, credit: sum.credit + credit }),
    { debit: 0, credit: 0 },
  );
  const rowOf = ([name, { debit, credit }]: readonly [string, Sums]): string[] => [
    escapeControls(name),
    formatAmount(debit, ''),
    formatAmount(credit, ''),
    formatAmount(debit - credit, ''),
  ];
  const rows = [...others, ['subscribers', all] as const].map(rowOf);
  printLine();
  for (const line of alignColumns(
    [[`Books, in ${currencyOf(ledger)}`, 'debit', 'credit', 'balance'], ...rows],
    COLUMNS,
  ))
    printLine(line);
  if (records.subscriptions.size === 0) {
    printLine('\nThere are no accounts yet. To open one: watershed ledger subscribe ID');
    return;
  }
  const names = namesOf(ledger, ids);
  const people = [...records.subscriptions.keys()].map((subscriber) => {
    const id = ids.idOf(subscriber);
    const { debit, credit } = sums.get(`${OF_SUBSCRIBER}${id}`) ?? { debit: 0, credit: 0 };
    return [
      labelOf({ ids, names }, subscriber),
      formatAmount(credit, ''),
      formatAmount(debit, ''),
      formatAmount(credit - debit, ''),
    ];
  });
  printLine();
  for (const line of alignColumns([['Subscriber', 'paid', 'charged', 'balance'], ...people], COLUMNS))
    printLine(line);
  printLine('For overdue and closed accounts: watershed ledger accounts');
}

function textsOf(
  { billing }: LedgerReport,
  { payments, spendings, reversed, measures }: Records,
  transfers: readonly Transfer[],
  ids: LiveIds,
): (about: string) => string {
  const texts = new Map<string, string>();
  const undone = [...(reversed ?? [])];
  for (const [name, { reversal }] of undone)
    texts.set(
      `${name} reversed`,
      `reversed on ${dateOf(reversal.wallUs)} UTC${reversal.reason && `: ${reversal.reason}`}`,
    );
  const undoneEntries = undone.map(([, { document }]) => document);
  for (const payment of [...payments, ...entriesOf(undoneEntries, 'payment')])
    texts.set(nameOf(ids, 'payment', payment), payment.reference);
  for (const spending of [...spendings, ...entriesOf(undoneEntries, 'spending')]) {
    const { purpose, payee, reference } = spending;
    const text = [PURPOSES[purpose]!, payee, reference].filter((one) => one !== '').join(': ');
    texts.set(nameOf(ids, 'spending', spending), text);
  }
  for (const one of [...(measures?.values() ?? [])].flat())
    if (one.kind === 'refund')
      texts.set(one.name, [one.to === null ? 'refund' : 'transfer', one.reason].filter(Boolean).join(': '));
  for (const transfer of transfers) texts.set(transactionOf(transfer).about, transfer.reference);
  return (about) => {
    const [, month] = /^bill \S+ (\d+)$/.exec(about) ?? [];
    return month === undefined ? (texts.get(about) ?? about) : `bill ${formatMonth(billing, Number(month))}`;
  };
}

type Rows = readonly (readonly (string | number)[])[];

/** Appends a column with the name of each row's account. */
function withNames(rows: Rows, names: ReadonlyMap<unknown, string>): Rows {
  const column = rows[0].indexOf('account');
  return rows.map((row, i) => [...row, i === 0 ? 'name' : (names.get(row[column]) ?? '')]);
}

function journalOf(ledger: LedgerReport, { transactions }: Books, textOf: (about: string) => string): Rows {
  const currency = currencyOf(ledger);
  const rows = transactions.flatMap(({ wallUs, about, entries }: Transaction, i) =>
    entries.map(({ account, micros }) => [
      i + 1,
      dateOf(wallUs),
      textOf(about),
      account,
      micros > 0 ? amountOf(micros) : '',
      micros < 0 ? amountOf(-micros) : '',
      currency,
      about,
    ]),
  );
  return [['transaction', 'date', 'text', 'account', 'debit', 'credit', 'currency', 'document'], ...rows];
}

function accountsOf(ledger: LedgerReport, books: Books): Rows {
  const currency = currencyOf(ledger);
  const rows = [...sumsOf(books)].map(([account, { debit, credit }]) => [
    account,
    amountOf(debit),
    amountOf(credit),
    amountOf(debit - credit),
    currency,
  ]);
  return [['account', 'debit', 'credit', 'balance', 'currency'], ...rows];
}

/** Converts to a number for spreadsheets, which keep 15 significant digits. */
export function amountOf(micros: number): number {
  return Number(decimalOf(micros));
}

/** Formats a UTC time in a form that spreadsheets parse. */
function dateOf(wallUs: number): string {
  return new Date(wallUs / 1_000).toISOString().slice(0, 19).replace('T', ' ');
}

/** Adds a byte order mark, so that spreadsheets detect UTF-8. */
export function toCsv(rows: Rows, isExcel: boolean): Buffer {
  return Buffer.from(BYTE_ORDER_MARK + csvOf(rows, isExcel));
}

/** Turns `books.csv` into `books-accounts.csv`. */
function accountsFileOf(file: string): string {
  const { name, ext } = parsePath(file);
  return join(dirname(file), `${name}-accounts${ext}`);
}
