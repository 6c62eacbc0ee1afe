import { append } from '../../kernel/lists.ts';
import type { Peer, Pure } from '../../kernel/peers.ts';
import type { DecidedTariffs } from '../../schema/config.ts';
import {
  type LedgerDocument,
  type Payment,
  type Reversal,
  type Spending,
  type Subscription,
  type Tariff,
  type UsageRecord,
  entriesOf,
  type EntryKind,
  type EntryTerms,
} from './documents.ts';
import { nameOf, nameOfDocument } from './names.ts';
import type { TariffInForce } from './tariffs.ts';
import { type Measure, isMeasure } from './measures.ts';
import { countRefunds, refundOf, type Refund } from './refunds.ts';
import { reversibleAs } from '../../../migrations/records/ledger.ts';

/** A cluster's billing documents, deduplicated and sorted independently of arrival order. */
export interface Records {
  readonly tariffs: readonly TariffInForce[];
  readonly subscriptions: ReadonlyMap<Peer, readonly Subscription[]>;
  readonly payments: readonly Payment[];
  readonly spendings: readonly Spending[];
  /** Usage records per subscriber, sorted by date, then id. */
  readonly uses: ReadonlyMap<Peer, readonly UsageRecord[]>;
  /** Reversed entries by hash. The lists above omit them. */
  readonly reversed?: ReadonlyMap<string, Reversed>;
  /** Each account's measures by date, including those that were lifted. */
  readonly measures?: ReadonlyMap<Peer, readonly Measure[]>;
  /** The refunds and transfers of credit that are in force, by date, with the amounts that count. */
  readonly refunds?: readonly Refund[];
}

/** A cancelled ledger entry, and the earliest reversal that cancelled it. */
interface Reversed {
  readonly document: LedgerDocument;
  readonly reversal: Reversal;
}

export function subscriberOf(document: LedgerDocument): Peer | null {
  return 'subscriber' in document ? document.subscriber : null;
}

/** A revocation is permanent, an order is stopped only by voiding its notice, and a later memo replaces an earlier one. */
const REVERSIBLE: readonly EntryKind[] = [
  'tariff',
  'subscription',
  'payment',
  'spending',
  'lock',
  'block',
  'refund',
  'notice',
];

export function isReversible({ kind }: LedgerDocument): boolean {
  return REVERSIBLE.includes(kind);
}

/** Returns the terms of an entry's reversal. */
export function reversalOf(
  pure: Pure,
  entry: LedgerDocument,
  wallUs: number,
  reason: string,
): EntryTerms<'reversal'> {
  const subscriber = subscriberOf(entry);
  return {
    kind: 'reversal',
    entry: nameOfDocument(pure, entry),
    entryKind: entry.kind,
    subscriber,
    wallUs,
    reason,
  };
}

/** Deduplicates and sorts documents. They must already have passed `findDocumentError`. */
export function collectRecords(
  pure: Pure,
  documents: Iterable<LedgerDocument>,
  uses: Iterable<UsageRecord> = [],
  decided: DecidedTariffs | null = null,
): Records {
  const byName = new Map<string, LedgerDocument>();
  for (const document of documents) byName.set(nameOfDocument(pure, document), document);
  const reversed = findReversed(pure, byName, decided);
  const measures = findMeasures(byName, reversed);
  const byAccount = new Map<Peer, Measure[]>();
  for (const measure of measures) append(byAccount, measure.subscriber, measure);
  for (const name of reversed.keys()) byName.delete(name);
  const all = [...byName.values()];
  return {
    tariffs: entriesOf(all, 'tariff')
      .flatMap((tariff) => start(pure, tariff, decided))
      .sort(compareStarts),
    subscriptions: bySubscriber(entriesOf(all, 'subscription').sort(ofSubscriptions(pure))),
    payments: entriesOf(all, 'payment').sort(ofPayments(pure)),
    spendings: entriesOf(all, 'spending').sort(ofSpendings(pure)),
    uses: bySubscriber(mergeUses(pure, uses)),
    reversed,
    measures: byAccount,
    refunds: countRefunds(pure, measures),
  };
}

function findMeasures(
  byName: ReadonlyMap<string, LedgerDocument>,
  reversed: ReadonlyMap<string, Reversed>,
): Measure[] {
  const measures: Measure[] = [];
  for (const [name, document] of byName)
    if (isMeasure(document))
      measures.push({ ...document, name, liftedWallUs: reversed.get(name)?.reversal.wallUs ?? null });
  return measures.sort((left, right) => left.wallUs - right.wallUs || (left.name < right.name ? -1 : 1));
}

export function reversedRefundsOf(pure: Pure, { measures }: Records): Refund[] {
  return [...(measures?.values() ?? [])]
    .flat()
    .flatMap((one) => (one.kind === 'refund' && one.liftedWallUs !== null ? refundOf(pure, one) : []));
}

function findReversed(
  pure: Pure,
  byName: ReadonlyMap<string, LedgerDocument>,
  decided: DecidedTariffs | null,
): Map<string, Reversed> {
  const reversals = entriesOf(byName.values(), 'reversal');
  const reversed = new Map<string, Reversed>();
  for (const reversal of reversals.sort(inOrder((one) => nameOfDocument(pure, one)))) {
    const document = byName.get(reversal.entry);
    if (document === undefined || reversed.has(reversal.entry)) continue;
    if (!isReversible(document) || reversal.entryKind !== reversibleAs(reversal, document)) continue;
    if (reversal.subscriber !== subscriberOf(document)) continue;
    // A signed reversal cannot cancel a tariff that was subject to a vote.
    if (document.kind === 'tariff' && decided !== null && needsVote(document, decided)) continue;
    reversed.set(reversal.entry, { document, reversal });
  }
  return reversed;
}

/** Adds entries, which must be neither reversals, measures nor reversed. Faster than `collectRecords` for a large ledger. */
export function withDocuments(
  pure: Pure,
  records: Records,
  documents: readonly LedgerDocument[],
  decided: DecidedTariffs | null,
): Records {
  const tariffs = entriesOf(documents, 'tariff').flatMap((tariff) => start(pure, tariff, decided));
  const payments = entriesOf(documents, 'payment');
  const spendings = entriesOf(documents, 'spending');
  const subscriptions = entriesOf(documents, 'subscription');
  return {
    ...records,
    tariffs: insert(records.tariffs, tariffs, compareStarts),
    subscriptions: withSubscriptions(pure, records.subscriptions, subscriptions),
    payments: insert(records.payments, payments, ofPayments(pure)),
    spendings: insert(records.spendings, spendings, ofSpendings(pure)),
  };
}

function withSubscriptions(
  pure: Pure,
  known: Records['subscriptions'],
  added: readonly Subscription[],
): Records['subscriptions'] {
  if (added.length === 0) return known;
  const all = new Map(known);
  for (const [subscriber, own] of bySubscriber(added))
    all.set(subscriber, insert(known.get(subscriber) ?? [], own, ofSubscriptions(pure)));
  return all;
}

/** Merges items into a sorted list. It searches from the end, because new items are usually the latest. */
function insert<T>(sorted: readonly T[], items: readonly T[], compare: Compare<T>): readonly T[] {
  if (items.length === 0) return sorted;
  const first = items.reduce((least, item) => (compare(item, least) < 0 ? item : least));
  const place = sorted.findLastIndex((other) => compare(other, first) < 0) + 1;
  return sorted.slice(0, place).concat(sorted.slice(place).concat(items).sort(compare));
}

type Compare<T> = (left: T, right: T) => number;

/** Orders by date, then by hash. */
function inOrder<T extends { readonly wallUs: number } | { readonly fromWallUs: number }>(
  nameOne: (one: T) => string,
): Compare<T> {
  const dateOf = (one: T): number => ('fromWallUs' in one ? one.fromWallUs : one.wallUs);
  return (left, right) => dateOf(left) - dateOf(right) || (nameOne(left) < nameOne(right) ? -1 : 1);
}

const ofSubscriptions = (pure: Pure): Compare<Subscription> =>
  inOrder((one) => nameOf(pure, 'subscription', one));
const ofPayments = (pure: Pure): Compare<Payment> => inOrder((one) => nameOf(pure, 'payment', one));
const ofSpendings = (pure: Pure): Compare<Spending> => inOrder((one) => nameOf(pure, 'spending', one));

/** If several tariffs take effect together, the one with the latest requested start wins. */
function compareStarts(left: TariffInForce, right: TariffInForce): number {
  return (
    left.fromWallUs - right.fromWallUs ||
    left.tariff.fromWallUs - right.tariff.fromWallUs ||
    (left.name < right.name ? -1 : 1)
  );
}

/** Returns true if a tariff needs a vote. Tariffs announced before governance began do not. */
export function needsVote({ fromWallUs, noticeUs }: Tariff, { sinceWallUs }: DecidedTariffs): boolean {
  return fromWallUs - noticeUs >= sinceWallUs;
}

/** Returns the tariff with its start time. If it needs a vote, its notice period runs from the decision. */
function start(pure: Pure, tariff: Tariff, decided: DecidedTariffs | null): TariffInForce[] {
  const name = nameOf(pure, 'tariff', tariff);
  const { fromWallUs, noticeUs } = tariff;
  if (decided === null || !needsVote(tariff, decided)) return [{ name, tariff, fromWallUs }];
  const decidedFrom = decided.fromWallUs.get(name);
  return decidedFrom === undefined
    ? []
    : [{ name, tariff, fromWallUs: Math.max(fromWallUs, decidedFrom + noticeUs) }];
}

function bySubscriber<T extends { readonly subscriber: Peer }>(items: readonly T[]): Map<Peer, T[]> {
  const groups = new Map<Peer, T[]>();
  for (const item of items) append(groups, item.subscriber, item);
  return groups;
}

/** Deduplicates usage records by id and sorts them by date, then id (R2-7). */
export function mergeUses(pure: Pure, uses: Iterable<UsageRecord>): UsageRecord[] {
  const byId = new Map<string, UsageRecord>();
  for (const use of uses) {
    const known = byId.get(use.id);
    byId.set(use.id, known === undefined ? use : mergeUse(pure, known, use));
  }
  return [...byId.values()].sort(
    (left, right) => left.wallUs - right.wallUs || (left.id < right.id ? -1 : 1),
  );
}

/** Picks one of two records with the same id: the smaller amount, then the lower hash, then the lower signature. */
export function mergeUse(pure: Pure, one: UsageRecord, other: UsageRecord): UsageRecord {
  const less = amountOf(one) - amountOf(other);
  if (less !== 0) return less < 0 ? one : other;
  const name = nameOf(pure, 'use', one);
  const otherName = nameOf(pure, 'use', other);
  if (name !== otherName) return name < otherName ? one : other;
  return one.signature <= other.signature ? one : other;
}

function amountOf(use: UsageRecord): number {
  return tokensOf(use) + (use.mibHours ?? 0);
}

export function tokensOf({ contextTokens, generatedTokens }: UsageRecord): number {
  return contextTokens + generatedTokens;
}

/** A subscription of one microsecond marks the end of an account. It causes no fixed charge. */
export function isAccountClosure({ fromWallUs, untilWallUs }: Subscription): boolean {
  return untilWallUs <= fromWallUs + 1;
}

/** Returns the active subscription. A later one replaces all earlier ones, even after it ends; this closes accounts. */
export function subscriptionAt(
  { subscriptions }: Pick<Records, 'subscriptions'>,
  subscriber: Peer,
  wallUs: number,
): Subscription | null {
  const last = subscriptions.get(subscriber)?.findLast(({ fromWallUs }) => fromWallUs <= wallUs);
  return last !== undefined && wallUs < last.untilWallUs ? last : null;
}
