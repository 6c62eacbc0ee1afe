import type { Peer, Pure } from '../../kernel/peers.ts';
import { isExact, shareOf } from '../ledger/amounts.ts';
import { billsOf, type BillSummary } from './bill.ts';
import { startOfMonth, type Billing } from './calendar.ts';
import { PURPOSES, type Payment, type Spending } from '../ledger/documents.ts';
import { nameOf } from '../ledger/names.ts';
import type { BillTotal } from './meter.ts';
import type { TariffTerms } from '../ledger/tariffs.ts';
import { reversedRefundsOf, type Records } from '../ledger/records.ts';
import type { Refund } from '../ledger/refunds.ts';

/** A posting to an account. As in plain-text accounting, liabilities and income are negative. */
interface Entry {
  readonly account: string;
  readonly micros: number;
}

/** A double-entry transaction: its entries sum to zero. */
export interface Transaction {
  readonly wallUs: number;
  /** The hash of the source document, or `bill SUBSCRIBER MONTH`. */
  readonly about: string;
  readonly entries: readonly Entry[];
}

/** A cluster's books (R2-1). They are never stored; each reader derives them from the records. */
export interface Books {
  readonly transactions: readonly Transaction[];
  readonly balances: ReadonlyMap<string, number>;
}

/** All accounts except those of subscribers and settlements. None lets an owner withdraw money (R2-3). */
export const ACCOUNTS = ['cash', 'income', 'renewal', ...PURPOSES, 'rounding', 'imports'] as const;

/** Returns true for the only accounts through which money leaves the region (R2-4). */
export function isExternalAccount(account: string): boolean {
  return account === 'imports' || account.startsWith('settlement ');
}

/** Derives the books up to a date, adding the transactions in `others`. Returns null on overflow. */
export function deriveBooks(
  pure: Pure,
  records: Records,
  billing: Billing,
  untilWallUs: number,
  others: readonly Transaction[] = [],
): Books | null {
  // Sharing one string per account saves hashing it again for every entry.
  const names = new Map([...records.subscriptions.keys()].map((one) => [one, accountOf(pure, one)]));
  const transactions = [
    ...others,
    ...records.payments.map((payment) => receive(pure, payment, names.get(payment.subscriber))),
    ...records.spendings.map((spending) => spend(pure, spending)),
    ...(records.refunds ?? []).map((refund) => repay(pure, refund)),
  ];
  for (const [subscriber, account] of names) {
    const bills = billsOf(records, billing, subscriber, untilWallUs);
    if (bills === null) return null;
    transactions.push(...bills.map((bill) => charge(pure, billing, bill, untilWallUs, account)));
  }
  const known = transactions
    .filter(({ wallUs, entries }) => wallUs <= untilWallUs && entries.length > 0)
    .sort((left, right) => left.wallUs - right.wallUs || (left.about < right.about ? -1 : 1));
  const balances = sumUp(known);
  return balances === null ? null : { transactions: known, balances };
}

function accountOf(pure: Pure, subscriber: Peer): string {
  return `subscriber ${pure.idOf(subscriber)}`;
}

function receive(pure: Pure, payment: Payment, account = accountOf(pure, payment.subscriber)): Transaction {
  return move(payment.wallUs, nameOf(pure, 'payment', payment), payment.micros, account, 'cash');
}

function spend(pure: Pure, spending: Spending): Transaction {
  const [from, to] = accountsOf(pure, spending);
  return move(spending.wallUs, nameOf(pure, 'spending', spending), spending.micros, from, to);
}

function repay(pure: Pure, { name, from, to, micros, wallUs }: Refund): Transaction {
  return move(wallUs, name, micros, to === null ? 'cash' : accountOf(pure, to), accountOf(pure, from));
}

/** Returns each reversed transaction and its counter-entry. They share a date, so no balance is affected. */
export function reversedTransactions(pure: Pure, records: Records): Transaction[] {
  const reversed = [...(records.reversed?.values() ?? [])].map(({ document }) => {
    if (document.kind === 'payment') return receive(pure, document);
    return document.kind === 'spending' ? spend(pure, document) : null;
  });
  const refunds = reversedRefundsOf(pure, records).map((refund) => repay(pure, refund));
  return [...reversed, ...refunds].flatMap((entry) => {
    if (entry === null) return [];
    const entries = entry.entries.map(({ account, micros }) => ({ account, micros: -micros }));
    return [entry, { wallUs: entry.wallUs, about: `${entry.about} reversed`, entries }];
  });
}

/** Converts a bill to a transaction, dated at the end of its month or at `untilWallUs` if that is earlier. */
export function charge(
  pure: Pure,
  billing: Billing,
  bill: BillSummary,
  untilWallUs: number,
  account = accountOf(pure, bill.subscriber),
): Transaction {
  const id = pure.idOf(bill.subscriber);
  const wallUs = Math.min(untilWallUs, startOfMonth(billing, bill.month + 1) - 1);
  return { wallUs, about: `bill ${id} ${bill.month}`, entries: entriesOf(bill, account) };
}

function move(wallUs: number, about: string, micros: number, from: string, to: string): Transaction {
  const entries = [
    { account: to, micros },
    { account: from, micros: -micros },
  ];
  return { wallUs, about, entries: micros === 0 ? [] : entries };
}

function accountsOf(pure: Pure, { purpose, subscriber, isImport }: Spending): [from: string, to: string] {
  const account = PURPOSES[purpose];
  if (account === 'rebate') return [accountOf(pure, subscriber!), account];
  return ['cash', isImport ? 'imports' : account];
}

/** The amounts that a bill credits to each account. They sum to the bill's total. */
type BillShares = Readonly<Record<'income' | 'renewal' | 'jobs' | 'levy' | 'rounding', number>>;

/** Splits a bill into income, the tariff's reserved shares and the rounding remainder (R2-3, R2-6). */
function splitBill({ micros, roundingMicros }: BillTotal, tariff: TariffTerms): BillShares {
  const { renewalPpm, jobsPpm, levyPpm } = tariff;
  const earned = micros - roundingMicros;
  const income = shareOf(earned, 1_000_000 - renewalPpm - jobsPpm - levyPpm);
  const renewal = shareOf(earned, renewalPpm);
  const jobs = shareOf(earned, jobsPpm);
  const levy = shareOf(earned, levyPpm);
  return { income, renewal, jobs, levy, rounding: micros - income - renewal - jobs - levy };
}

function entriesOf(bill: BillSummary, debtor: string): Entry[] {
  const { micros, tariff } = bill;
  if (tariff === null || micros === 0) return [];
  const { income, renewal, jobs, levy, rounding } = splitBill(bill, tariff);
  const shares = [
    { account: 'income', micros: income },
    { account: 'renewal', micros: renewal },
    { account: 'jobs', micros: jobs },
    { account: 'levy', micros: levy },
  ];
  const given = [...shares, { account: 'rounding', micros: rounding }].filter((one) => one.micros > 0);
  return [
    { account: debtor, micros },
    ...given.map((one) => ({ account: one.account, micros: -one.micros })),
  ];
}

/** Debits and credits are summed separately, so that overflow detection does not depend on their order. */
function sumUp(transactions: readonly Transaction[]): Map<string, number> | null {
  const totals = new Map<string, { added: number; taken: number }>();
  for (const { entries } of transactions)
    for (const { account, micros } of entries) {
      let total = totals.get(account);
      if (total === undefined) totals.set(account, (total = { added: 0, taken: 0 }));
      if (micros > 0) total.added += micros;
      else total.taken -= micros;
    }
  if (![...totals.values()].every(({ added, taken }) => isExact(added) && isExact(taken))) return null;
  const sorted = [...totals].sort(([left], [right]) => (left < right ? -1 : 1));
  return new Map(sorted.map(([account, { added, taken }]) => [account, added - taken]));
}
