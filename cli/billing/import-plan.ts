/**
 * Decides which rows of a bank statement are new, and flags those that are uncertain.
 *
 * A payment is identified by its account, day and amount, and by its number among the payments that share these. Every
 * operator thus derives the same ledger document from a row, whatever the file's format and order, and the ledger
 * stores it once. Nothing in the document depends on the bank's text.
 */
import { type Payment, entriesOf } from '../../core/economy/ledger/documents.ts';
import { isAccountClosure, subscriptionAt } from '../../core/economy/ledger/records.ts';
import { append } from '../../core/kernel/lists.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { LedgerReport } from '../../live/client/ledger-client.ts';
import {
  IMPORT_REFERENCE,
  isImported,
  isNear,
  MANUAL_AFTER_US,
} from '../../live/client/repeated-payments.ts';
import { DAY_US } from '../../formats/csv/timestamps.ts';
import { labelOf, type NamedAccounts } from './account-names.ts';
import type { BankPayment, BankTransfer, OtherRow, Statement } from './bank-statement.ts';
import { entryId } from './ledger-format.ts';
import { isCertain, type Match, type PayerMatcher } from './payer-matching.ts';

/** How long before its account opened a payment can plausibly arrive. */
const ADVANCE_US = 90 * DAY_US;

type Terms = Omit<Payment, 'genesis' | 'signatures'>;
type Books = NamedAccounts & {
  readonly ledger: Pick<LedgerReport, 'documents' | 'records' | 'memos' | 'wallUs'>;
};

/** A payment in the ledger. */
interface Entry extends Terms {
  readonly name: string;
  readonly isReversed: boolean;
  /** True if an operator decided on the row, directly or by a rule. */
  readonly isAssigned: boolean;
}

/** The operator's decisions, by line. */
export interface Choices {
  readonly assigned: ReadonlyMap<number, Peer>;
  readonly accepted: ReadonlySet<number>;
  readonly skipped: ReadonlySet<number>;
}

export interface PlannedPayment extends BankPayment, Match {
  /** A `doubtful` row was imported before without an operator's decision, but would now be flagged. */
  state: 'new' | 'known' | 'doubtful' | 'reversed' | 'flagged' | 'ignored';
  reasons: string[];
  /** The payment to enter, if the row is new. */
  terms: Terms | null;
}

export type PlannedRow = PlannedPayment | OtherRow | (OtherRow & BankTransfer);

export function formatDay(wallUs: number): string {
  return new Date(wallUs / 1_000).toISOString().slice(0, 10);
}

/** Returns all rows of the statement, in order. */
export function planImport(
  books: Books,
  statement: Statement,
  matcher: PayerMatcher,
  choices: Choices,
): PlannedRow[] {
  const isKept = ({ line }: { line: number }): boolean => !choices.skipped.has(line);
  const entries = listEntries(books);
  const payments = statement.payments.filter(isKept).map((row): PlannedPayment => {
    const peer = choices.assigned.get(row.line);
    const match: Match = peer === undefined ? matcher.match(row) : { candidates: [peer], basis: 'assigned' };
    if (match.basis === 'rule' && match.candidates.length === 0)
      return { ...row, ...match, state: 'ignored', reasons: ['remembered as not a member'], terms: null };
    const reasons = [...row.doubts, ...findAccountDoubts(books, match, row.wallUs)];
    return { ...row, ...match, state: 'flagged', reasons, terms: null };
  });
  decidePayments(books, entries, payments, {
    matcher,
    accepted: choices.accepted,
    isConfirmed: statement.layout.doubt === '',
    returns: findReturns(payments, statement.outgoing.filter(isKept), matcher),
  });
  flagSecondPayments(payments, choices);
  const outgoing = planOutgoing(books, entries, payments, statement.outgoing.filter(isKept), matcher);
  const skipped = [...statement.payments, ...statement.outgoing, ...statement.others]
    .filter((row) => !isKept(row))
    .map((row): OtherRow => ({ ...row, state: 'ignored', reasons: ['--skip'] }));
  return [...payments, ...outgoing, ...statement.others.filter(isKept), ...skipped].sort(
    (left, right) => left.line - right.line,
  );
}

function listEntries({ ledger }: Books): Entry[] {
  const assigned = new Set(entriesOf(ledger.memos, 'assignment').map(({ payment }) => payment));
  return [...ledger.documents].flatMap(([name, payment]) =>
    payment.kind !== 'payment'
      ? []
      : {
          ...payment,
          name,
          isReversed: ledger.records!.reversed?.has(name) === true,
          isAssigned: assigned.has(name),
        },
  );
}

function openedAtUs({ ledger }: Books, peer: Peer): number {
  return ledger.records!.subscriptions.get(peer)?.[0].fromWallUs ?? 0;
}

function isClosed(books: Books, peer: Peer): boolean {
  const { records, wallUs } = books.ledger;
  const subscription = subscriptionAt(records!, peer, wallUs);
  return subscription === null ? openedAtUs(books, peer) <= wallUs : isAccountClosure(subscription);
}

function describeAccounts(books: Books, peers: readonly Peer[]): string {
  const labels = peers
    .slice(0, 4)
    .map((peer) => (isClosed(books, peer) ? 'the closed account ' : '') + labelOf(books, peer));
  return labels.join(' or ') + (peers.length > labels.length ? ' or others' : '');
}

function findAccountDoubts(books: Books, { candidates, basis }: Match, wallUs: number): string[] {
  const doubts =
    basis === 'outdated rule' ? ['the accounts have changed since this payer was remembered'] : [];
  const accounts = describeAccounts(books, candidates);
  if (candidates.length === 0) return [...doubts, 'no account matches'];
  if (candidates.length > 1) return [...doubts, `ambiguous: ${accounts}`];
  if (basis === 'text') doubts.push(`only the text names ${accounts}`);
  else if (!isCertain({ candidates, basis })) doubts.push(`the name only resembles ${accounts}`);
  const openedUs = openedAtUs(books, candidates[0]);
  if (wallUs < openedUs - ADVANCE_US)
    doubts.push(`dated long before ${accounts} opened on ${formatDay(openedUs)}`);
  return doubts;
}

interface Evidence {
  readonly matcher: PayerMatcher;
  readonly accepted: ReadonlySet<number>;
  readonly isConfirmed: boolean;
  /** The line of the outgoing row that may return a payment. */
  readonly returns: ReadonlyMap<PlannedPayment, number>;
}

/** Sets the state of each row that is still flagged. */
function decidePayments(
  books: Books,
  entries: readonly Entry[],
  rows: readonly PlannedPayment[],
  { matcher, accepted, isConfirmed, returns }: Evidence,
): void {
  const groupOf = ({ subscriber, wallUs, micros }: Omit<Terms, 'reference'>): string =>
    `${subscriber} ${wallUs} ${micros}`;
  const keyOf = (terms: Terms): string => `${groupOf(terms)} ${terms.reference}`;
  const unclaimed = new Map(entries.map((entry) => [keyOf(entry), entry]));
  const taken = new Map<string, Terms[]>();
  const nextTerms = ({ wallUs, micros }: BankPayment, subscriber: Peer): Terms => {
    const count = taken.get(groupOf({ subscriber, wallUs, micros }))?.length ?? 0;
    return { subscriber, wallUs, micros, reference: `${IMPORT_REFERENCE} ${count + 1}` };
  };
  // The rows that are entered most readily claim the stored payments first, so a repeated command enters nothing.
  const rankOf = (row: PlannedPayment): number => {
    if (accepted.has(row.line)) return 0;
    if (row.reasons.length > 0 || returns.has(row)) return 3;
    return row.basis === 'assigned' ? 2 : 1;
  };
  const ranked = rows.toSorted((left, right) => rankOf(left) - rankOf(right));
  for (const row of ranked) {
    // After a member's move to a new account, earlier rows match both accounts, but were entered for the closed one.
    const owners = row.candidates.filter((peer) => row.candidates.length === 1 || isClosed(books, peer));
    const entry = owners.map((peer) => unclaimed.get(keyOf(nextTerms(row, peer)))).find(Boolean);
    if (entry === undefined) continue;
    unclaimed.delete(keyOf(entry));
    append(taken, groupOf(entry), entry);
    const isDoubtful = row.reasons.length > 0 && row.candidates.length === 1 && !entry.isAssigned;
    row.state = entry.isReversed ? 'reversed' : isDoubtful ? 'doubtful' : 'known';
    if (isDoubtful) row.reasons.push(`if it is wrong: watershed ledger reverse ${entryId(entry.name)}`);
  }
  const findDuplicate = createDuplicateFinder(books, [...unclaimed.values()], matcher);
  for (const row of ranked.filter(({ state }) => state === 'flagged')) {
    const { candidates, reasons } = row;
    if (!isConfirmed) reasons.push('the columns are not confirmed');
    if (returns.has(row)) reasons.push(`line ${returns.get(row)} may return this payment; if so, skip both`);
    if (isCertain(row) && isClosed(books, candidates[0]))
      reasons.push(
        `${labelOf(books, candidates[0])} is closed; if the member has a new account, assign the row to it`,
      );
    reasons.push(...findDuplicate(row));
    if (candidates.length !== 1 || (reasons.length > 0 && !accepted.has(row.line))) continue;
    row.state = 'new';
    row.terms = nextTerms(row, candidates[0]);
    append(taken, groupOf(row.terms), row.terms);
  }
}

/**
 * Flags rows that equal an imported payment if nothing else shows that the two statements overlap. A member may have paid
 * the same amount again that day, after the earlier export or to another bank. A file without new payments is a repeat.
 */
function flagSecondPayments(rows: readonly PlannedPayment[], { accepted }: Choices): void {
  const repeats = rows.filter(
    ({ state }) => state === 'known' || state === 'doubtful' || state === 'reversed',
  );
  if (repeats.length === 0) return;
  const [first] = repeats;
  const isOfSameDay = ({ candidates, wallUs }: PlannedPayment): boolean =>
    candidates[0] === first.candidates[0] && wallUs === first.wallUs;
  // A file that has the second payment too covers that day.
  const hasBoth = rows.some((row) => row.state === 'new' && isOfSameDay(row) && row.micros === first.micros);
  // A row that needed a decision may have been left out of an earlier import of this file.
  const hasNews = rows.some(
    ({ state, line, basis }) => state === 'new' && !accepted.has(line) && basis !== 'assigned',
  );
  if (!hasNews || hasBoth || !repeats.every(isOfSameDay)) return;
  for (const row of repeats) {
    row.state = 'flagged';
    row.reasons.push(
      'equals an imported payment, but may be a second payment on that day; if so, enter it with watershed ledger pay. In both cases, skip the row',
    );
  }
}

/** Returns a function that describes the entry which a row may repeat. `entries` belong to no other row. */
function createDuplicateFinder(
  books: Books,
  entries: readonly Entry[],
  matcher: PayerMatcher,
): (row: PlannedPayment) => string[] {
  const renamed = findRenamed(books);
  const manual = new Map<string, Entry[]>();
  const imported = new Map<string, Entry[]>();
  for (const entry of entries) {
    if (isImported(entry)) append(imported, `${entry.wallUs} ${entry.micros}`, entry);
    else if (!entry.isReversed) append(manual, `${entry.subscriber} ${entry.micros}`, entry);
  }
  const nameless = [...books.names.keys()].filter(
    (peer) => books.names.get(peer) === '' && isClosed(books, peer),
  );
  return (row) => {
    // `ledger replace` clears the old account's name, so a recent account may continue any closed one without a name.
    const former = row.candidates.flatMap((peer) => [
      ...matcher.findNamesakes(peer).filter((namesake) => isClosed(books, namesake)),
      ...(openedAtUs(books, peer) > row.wallUs - MANUAL_AFTER_US ? nameless : []),
    ]);
    const typed = [...row.candidates, ...former]
      .flatMap((peer) => manual.get(`${peer} ${row.micros}`) ?? [])
      .find((entry) => isNear(entry.wallUs, row.wallUs));
    if (typed) return [`may repeat the manual entry ${entryId(typed.name)} of ${formatDay(typed.wallUs)}`];
    const equal = imported.get(`${row.wallUs} ${row.micros}`);
    if (equal === undefined) return [];
    // A certain row may have matched another account before: by an operator's decision, under an earlier name, before
    // a move to a new account, or when other columns were read.
    const mentioned = matcher.findMentioned(row);
    const other = equal.find(({ subscriber, isReversed, isAssigned }) => {
      if (isClosed(books, subscriber)) return true;
      // A payment to the wrong account is corrected by reversing it and importing the row again.
      if (isReversed) return false;
      if (!isCertain(row) || row.basis === 'assigned') return true;
      return isAssigned || renamed.has(books.ids.idOf(subscriber)) || mentioned.includes(subscriber);
    });
    if (other === undefined) return [];
    const note = other.isReversed ? ' and reversed' : '';
    return [
      `may repeat ${entryId(other.name)}, imported for ${describeAccounts(books, [other.subscriber])}${note}`,
    ];
  };
}

/** Returns the ids of the accounts that have had more than one name. */
function findRenamed({ ledger, ids }: Books): Set<string> {
  const named = new Set<string>();
  const renamed = new Set<string>();
  for (const subscription of entriesOf(ledger.documents.values(), 'subscription'))
    if (subscription.redemption?.voucher.invitee) named.add(ids.idOf(subscription.subscriber));
  for (const { account } of entriesOf(ledger.memos, 'name'))
    (named.has(account) ? renamed : named).add(account);
  return renamed;
}

/** Returns a function that finds the latest payment which an outgoing row may return. It finds each payment once. */
function createOriginFinder<T extends Pick<Terms, 'wallUs' | 'micros'>>(
  payments: readonly T[],
  accountsOf: (payment: T) => readonly Peer[],
): (row: BankTransfer, accounts: readonly Peer[]) => T | undefined {
  const byDate = (left: T, right: T): number => left.wallUs - right.wallUs;
  const index = new Map<string, T[]>();
  for (const payment of payments.toSorted(byDate))
    for (const peer of accountsOf(payment)) append(index, `${peer} ${payment.micros}`, payment);
  const found = new Set<T>();
  return (row, accounts) => {
    const isEligible = (payment: T): boolean => payment.wallUs <= row.wallUs && !found.has(payment);
    const origin = accounts
      .flatMap((peer) => index.get(`${peer} ${-row.micros}`)?.findLast(isEligible) ?? [])
      .sort(byDate)
      .at(-1);
    if (origin !== undefined) found.add(origin);
    return origin;
  };
}

function findReturns(
  payments: readonly PlannedPayment[],
  outgoing: readonly BankTransfer[],
  matcher: PayerMatcher,
): Map<PlannedPayment, number> {
  const findOrigin = createOriginFinder(payments, ({ candidates }) => candidates);
  const returns = new Map<PlannedPayment, number>();
  for (const row of outgoing) {
    const origin = findOrigin(row, matcher.findPayees(row));
    if (origin !== undefined) returns.set(origin, row.line);
  }
  return returns;
}

/** Flags the outgoing rows that match a member. Only the treasurer can tell a returned debit from repaid expenses. */
function planOutgoing(
  books: Books,
  entries: readonly Entry[],
  payments: readonly PlannedPayment[],
  outgoing: readonly BankTransfer[],
  matcher: PayerMatcher,
): (OtherRow & BankTransfer)[] {
  const unentered = payments.filter(({ state }) => state === 'flagged' || state === 'new');
  const findOrigin = createOriginFinder([...entries, ...unentered], (one) =>
    'line' in one ? one.candidates : [one.subscriber],
  );
  const findRefund = createRefundFinder(books);
  return outgoing.map((row) => {
    const candidates = matcher.findPayees(row);
    if (candidates.length === 0) return { ...row, state: 'ignored', reasons: ['outgoing'] };
    const reasons = [
      `outgoing, and matches ${describeAccounts(books, candidates)}`,
      findRefund(row, candidates) ?? describeReturn(findOrigin(row, candidates)),
    ];
    return { ...row, state: 'flagged', reasons };
  });
}

/** Returns a function that describes the refund which an outgoing row may pay out. A reversal would debit it twice. */
function createRefundFinder({
  ledger,
}: Books): (row: BankTransfer, accounts: readonly Peer[]) => string | undefined {
  const paidOut = (ledger.records!.refunds ?? []).filter(({ to }) => to === null);
  return (row, accounts) => {
    const refund = paidOut.findLast(
      ({ from, micros, wallUs }) =>
        accounts.includes(from) && micros === -row.micros && Math.abs(wallUs - row.wallUs) <= MANUAL_AFTER_US,
    );
    return (
      refund &&
      `equals the refund ${entryId(refund.name)} of ${formatDay(refund.wallUs)}; if it is that refund, skip the row`
    );
  };
}

function describeReturn(origin: Entry | PlannedPayment | undefined): string {
  if (origin === undefined)
    return 'if it is a returned debit, undo the payment with watershed ledger reverse';
  if ('line' in origin) return `may return the payment in line ${origin.line}`;
  const payment = `the payment of ${formatDay(origin.wallUs)}`;
  return origin.isReversed
    ? `may return ${payment}, which is already reversed`
    : `if it returns ${payment}, or was imported as that payment: watershed ledger reverse ${entryId(origin.name)}`;
}
