import type {
  LedgerDocument,
  Subscription,
  Tariff,
  LedgerEntry,
} from '../../../../core/economy/ledger/documents.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Machine } from '../../../world/machine.ts';
import { flatMap } from '../../support/lists.ts';
import { writtenBy } from '../../support/written-records.ts';

export interface LedgerIndex {
  /** Keyed by document name. */
  readonly tariffs: Map<string, Tariff>;
  /** Keyed by subscriber, in chronological order. */
  readonly subscriptions: Map<Peer, Subscription[]>;
  /** Document names, keyed by `signatureOf`. */
  readonly names: Map<string | undefined, string>;
  /** The names of the documents about each subscriber. */
  readonly bySubscriber: Map<Peer, string[]>;
  /** All document names, by `bucketOf`. */
  readonly buckets: Map<number, string[]>;
  /** The entries that reversals refer to, as `"<name> <kind> <subscriber>"`. */
  readonly reversed: Set<string>;
  /** The refunds and transfers of credit, including those that were reversed. */
  readonly refunds: IndexedRefund[];
}

interface IndexedRefund {
  readonly name: string;
  readonly from: Peer;
  /** The id of the account that gets the credit, or null. */
  readonly to: string | null;
  readonly serial: number;
  readonly micros: number;
  readonly wallUs: number;
}

interface Reading extends LedgerIndex {
  readonly read: Set<string>;
  /** A map iterator that is never exhausted, so it also yields documents that are added later. */
  readonly unread: Iterator<[string, LedgerDocument]>;
}

const readings = new WeakMap<object, Reading>();

/** Indexes the ledger in a node's memory, if it has one. */
export function indexOfLedger({ node }: Machine): LedgerIndex | null {
  return indexOf(node.features.ledger?.documents);
}

export function indexOfWrittenLedger(machine: Machine): LedgerIndex | null {
  return indexOf(writtenBy(machine)?.ledger);
}

/** The index is incremental, because ledgers grow to thousands of documents. */
function indexOf(documents: ReadonlyMap<string, LedgerDocument> | undefined): LedgerIndex | null {
  if (documents === undefined) return null;
  let reading = readings.get(documents);
  if (reading === undefined || reading.read.size > documents.size) {
    reading = {
      tariffs: new Map(),
      subscriptions: new Map(),
      names: new Map(),
      bySubscriber: new Map(),
      buckets: new Map(),
      reversed: new Set(),
      refunds: [],
      read: new Set(),
      unread: documents.entries(),
    };
    readings.set(documents, reading);
  }
  while (reading.read.size < documents.size) {
    const [name, document] = reading.unread.next().value as [string, LedgerDocument];
    // With `isChecking`, maps are refilled in reverse order, so the iterator may yield a name twice.
    if (!reading.read.has(name)) addDocument(reading, document, name);
    reading.read.add(name);
  }
  return reading;
}

function addDocument(
  { tariffs, subscriptions, names, bySubscriber, buckets, reversed, refunds }: LedgerIndex,
  document: LedgerDocument,
  name: string,
): void {
  const subscriber = 'subscriber' in document ? document.subscriber : null;
  if (subscriber !== null) append(bySubscriber, subscriber, name);
  if (document.kind === 'reversal') reversed.add(`${document.entry} ${document.entryKind} ${subscriber}`);
  if (document.kind === 'refund') refunds.push({ ...document, name, from: document.subscriber });
  append(buckets, bucketOf(name), name);
  names.set(signatureOf(document), name);
  if (document.kind === 'tariff') tariffs.set(name, document);
  if (document.kind !== 'subscription') return;
  const all = [...(subscriptions.get(document.subscriber) ?? []), document];
  subscriptions.set(
    document.subscriber,
    all.sort((left, right) => left.fromWallUs - right.fromWallUs),
  );
}

function append<K>(groups: Map<K, string[]>, key: K, name: string): void {
  const names = groups.get(key);
  if (names === undefined) groups.set(key, [name]);
  else names.push(name);
}

const LAST_BUCKET = 0xff;

/** Returns the value of a name's first two hexadecimal digits, or 0 for the empty name. */
function bucketOf(name: string): number {
  return parseInt(name.slice(0, 2), 16) || 0;
}

/** Counts the documents after the name `after`, up to and including `last`. If `last` is null, it counts to the end. */
export function countDocuments({ buckets }: LedgerIndex, after: string, last: string | null): number {
  let count = 0;
  for (let at = bucketOf(after); at <= (last === null ? LAST_BUCKET : bucketOf(last)); at++)
    count += countNames(buckets.get(at) ?? [], after, last);
  return count;
}

/** Like `countDocuments`, for the given names only. */
export function countNames(names: Iterable<string>, after: string, last: string | null): number {
  let count = 0;
  for (const name of names) if (name > after && (last === null || name <= last)) count++;
  return count;
}

export function signatureOf({ signatures }: LedgerDocument): string | undefined {
  return signatures[0]?.signature;
}

/**
 * Returns the credit that refunds and transfers have taken from an account up to a date, less what they have brought it.
 * Simulated operators repeat a serial number only in a second draft of the same refund, which must count once.
 */
export function refundedOf(machine: Machine, subscriber: Peer, untilWallUs: number): number {
  const { refunds, reversed } = indexOfLedger(machine)!;
  const id = machine.node.pure.idOf(subscriber);
  const distinct = new Map(refunds.map((one) => [`${one.from} ${one.serial}`, one]));
  return [...distinct.values()]
    .filter(({ name, from, wallUs }) => wallUs <= untilWallUs && !reversed.has(`${name} refund ${from}`))
    .reduce(
      (sum, { from, to, micros }) => sum + (from === subscriber ? micros : 0) - (to === id ? micros : 0),
      0,
    );
}

/** Returns a node's subscriptions, payments and spending that no reversal cancels, optionally for one subscriber. */
export function entriesInForce(
  machine: Machine,
  subscriber?: Peer,
): LedgerEntry<'subscription' | 'payment' | 'spending'>[] {
  const { documents } = machine.node.features.ledger!;
  const { bySubscriber, reversed } = indexOf(documents)!;
  const names = subscriber === undefined ? [...documents.keys()] : (bySubscriber.get(subscriber) ?? []);
  return flatMap(names, (name) => {
    const document = documents.get(name)!;
    const { kind } = document;
    if (kind !== 'subscription' && kind !== 'payment' && kind !== 'spending') return [];
    return reversed.size > 0 && reversed.has(`${name} ${kind} ${document.subscriber}`) ? [] : document;
  });
}
