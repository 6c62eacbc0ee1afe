/**
 * Decides which rows of a bank statement are new.
 *
 * A payment is identified by its account, day and amount, and by its number among the payments that share these. Every
 * operator thus derives the same ledger document from a row, whatever the file's format and order, and the ledger
 * stores it once. Nothing in the document depends on the bank's text.
 */
import type { Payment } from '../../core/economy/ledger/documents.ts';
import { append } from '../../core/kernel/lists.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { memosOf, type LedgerReport } from '../../live/client/ledger-client.ts';
import { DAY_US } from '../../sim/scenario/data/timestamps.ts';
import { labelOf, type NamedAccounts } from './account-names.ts';
import type { BankPayment } from './bank-statement.ts';
import { entryId } from './ledger-format.ts';
import { createMatcher } from './payer-matching.ts';

const REFERENCE = 'bank import';
/** A manual entry is dated when it is typed, which may be weeks after the bank's date. */
const MANUAL_BEFORE_US = 7 * DAY_US;
const MANUAL_AFTER_US = 45 * DAY_US;

type Terms = Omit<Payment, 'genesis' | 'signatures'>;
type Books = NamedAccounts & { readonly ledger: Pick<LedgerReport, 'documents' | 'records' | 'memos'> };

/** The operator's decisions, by line. */
export interface Choices {
  readonly assigned: ReadonlyMap<number, Peer>;
  readonly accepted: ReadonlySet<number>;
}

export interface PlannedRow extends BankPayment {
  state: 'new' | 'known' | 'reversed' | 'flagged';
  /** Why the row is flagged. */
  reason: string;
  /** The payment to enter, if the row is new. */
  terms: Terms | null;
  readonly candidates: readonly Peer[];
  /** True if the row alone determines the account. */
  readonly isCertain: boolean;
}

export function isImported({ reference }: Terms): boolean {
  return new RegExp(`^${REFERENCE} \\d+$`).test(reference);
}

/** Returns true if a manual entry of the same account and amount may be the payment that the bank dated `bankUs`. */
export function isNear(manualUs: number, bankUs: number): boolean {
  return manualUs >= bankUs - MANUAL_BEFORE_US && manualUs <= bankUs + MANUAL_AFTER_US;
}

export function formatDay(wallUs: number): string {
  return new Date(wallUs / 1_000).toISOString().slice(0, 10);
}

export function planImport(books: Books, payments: readonly BankPayment[], choices: Choices): PlannedRow[] {
  const { documents, records } = books.ledger;
  const { assigned, accepted } = choices;
  const match = createMatcher(books);
  const rows = payments.map((row): PlannedRow => {
    const peer = assigned.get(row.line);
    const found = peer === undefined ? match(row) : { candidates: [peer], isCertain: false };
    return { ...row, ...found, state: 'flagged', reason: '', terms: null };
  });
  const keyOf = (one: Terms): string => `${one.subscriber} ${one.wallUs} ${one.micros} ${one.reference}`;
  const stored = new Map(
    [...documents].flatMap(([name, { payment }]) => (payment ? [[keyOf(payment), name]] : [])),
  );
  const counts = new Map<string, number>();
  const groupOf = (row: PlannedRow): string => `${row.candidates[0]} ${row.wallUs} ${row.micros}`;
  const numberOf = (row: PlannedRow): number => (counts.get(groupOf(row)) ?? 0) + 1;
  const termsOf = (row: PlannedRow): Terms => ({
    subscriber: row.candidates[0],
    wallUs: row.wallUs,
    micros: row.micros,
    reference: `${REFERENCE} ${numberOf(row)}`,
  });
  // The rows that are entered most readily claim the stored payments first, so a repeated command enters nothing.
  const rankOf = ({ line, isCertain }: PlannedRow): number =>
    accepted.has(line) ? 0 : isCertain ? 1 : assigned.has(line) ? 2 : 3;
  const ranked = rows.toSorted((left, right) => rankOf(left) - rankOf(right));
  const claimed = new Set<string>();
  for (const row of ranked) {
    const name = row.candidates.length === 1 ? stored.get(keyOf(termsOf(row))) : undefined;
    if (name === undefined) continue;
    claimed.add(name);
    counts.set(groupOf(row), numberOf(row));
    row.state = records!.reversed?.has(name) === true ? 'reversed' : 'known';
  }
  const findDuplicate = createDuplicateFinder(books, claimed);
  for (const row of ranked.filter(({ state }) => state === 'flagged')) {
    const doubts = [
      row.isCertain || assigned.has(row.line) ? '' : describeCandidates(books, row),
      findDuplicate(row),
    ];
    row.reason =
      accepted.has(row.line) && row.candidates.length === 1 ? '' : doubts.filter(Boolean).join('; ');
    if (row.reason !== '') continue;
    [row.state, row.terms] = ['new', termsOf(row)];
    counts.set(groupOf(row), numberOf(row));
  }
  return rows;
}

function describeCandidates(books: Books, { candidates }: PlannedRow): string {
  if (candidates.length === 0) return 'no account matches';
  const labels = candidates.slice(0, 4).map((peer) => labelOf(books, peer));
  if (candidates.length === 1) return `the name only resembles ${labels[0]}`;
  return `ambiguous: ${labels.join(' or ')}${candidates.length > labels.length ? ' or others' : ''}`;
}

/** Returns a function that describes the entry which a row may repeat, or ''. `claimed` entries belong to other rows. */
function createDuplicateFinder(books: Books, claimed: ReadonlySet<string>): (row: PlannedRow) => string {
  const { ledger, ids } = books;
  const assigned = new Set(memosOf(ledger, 'assignment').map(({ subject }) => subject));
  const named = new Set<string>();
  const renamed = new Set<string>();
  for (const { subscription } of ledger.documents.values())
    if (subscription?.redemption?.voucher.invitee) named.add(ids.idOf(subscription.subscriber));
  for (const { subject } of memosOf(ledger, 'name')) (named.has(subject) ? renamed : named).add(subject);
  const [manual, imported, movable] = [0, 1, 2].map(() => new Map<string, [string, Payment][]>());
  for (const [name, { payment }] of ledger.documents) {
    if (payment === null || claimed.has(name) || ledger.records!.reversed?.has(name) === true) continue;
    const { subscriber, micros, wallUs } = payment;
    if (!isImported(payment)) append(manual, `${subscriber} ${micros}`, [name, payment]);
    else append(imported, `${wallUs} ${micros}`, [name, payment]);
    // After an assignment or a change of name, the payment's row may match another account with certainty.
    if (isImported(payment) && (assigned.has(name) || renamed.has(ids.idOf(subscriber))))
      append(movable, `${wallUs} ${micros}`, [name, payment]);
  }
  return ({ candidates, micros, wallUs, isCertain }) => {
    const typed = candidates
      .flatMap((peer) => manual.get(`${peer} ${micros}`) ?? [])
      .find(([, one]) => isNear(one.wallUs, wallUs));
    if (typed) return `may repeat the manual entry ${entryId(typed[0])} of ${formatDay(typed[1].wallUs)}`;
    const other = (isCertain ? movable : imported).get(`${wallUs} ${micros}`)?.[0];
    return other
      ? `may repeat ${entryId(other[0])}, imported for ${labelOf(books, other[1].subscriber)}`
      : '';
  };
}
