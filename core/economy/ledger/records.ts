import { append } from '../../kernel/lists.ts';
import type { Peer, Pure } from '../../kernel/peers.ts';
import type { DecidedTariffs } from '../../schema/config.ts';
import {
  ENTRY_KINDS,
  type LedgerDocument,
  type Payment,
  type Reversal,
  type Spending,
  type Subscription,
  type Tariff,
  type UsageRecord,
} from './documents.ts';
import { nameOf } from './names.ts';
import type { TariffInForce } from './tariffs.ts';
import { isReversible, readMeasure, type Measure } from './measures.ts';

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
  /** The refunds and transfers of credit that are in force, by date. */
  readonly refunds?: readonly Refund[];
}

/** Credit that leaves an account. `to` is the account that gets it, or null if the money is paid out. */
export interface Refund {
  readonly name: string;
  readonly from: Peer;
  readonly to: Peer | null;
  readonly micros: number;
  readonly wallUs: number;
  readonly reference: string;
}

/** A cancelled ledger entry, and the earliest reversal that cancelled it. */
interface Reversed {
  readonly document: LedgerDocument;
  readonly reversal: Reversal;
}

export function hasOneField({ tariff, subscription, payment, spending, reversal }: LedgerDocument): boolean {
  return [tariff, subscription, payment, spending, reversal].filter((one) => one !== null).length === 1;
}

export function subscriberOf({ subscription, payment, spending, reversal }: LedgerDocument): Peer | null {
  return (subscription ?? payment ?? spending ?? reversal)?.subscriber ?? null;
}

/** The index in ENTRY_KINDS, or -1 for a document that cannot be reversed. */
export function entryKindOf(document: LedgerDocument): number {
  const action = readMeasure(document.reversal);
  if (action !== null && isReversible(action)) return document.reversal!.sort;
  return ENTRY_KINDS.findIndex((sort) => document[sort] !== null);
}

export function nameOfDocument(pure: Pure, document: LedgerDocument): string {
  const { tariff, subscription, payment, spending, reversal } = document;
  if (tariff !== null) return nameOf(pure, 'tariff', tariff);
  if (subscription !== null) return nameOf(pure, 'subscription', subscription);
  if (payment !== null) return nameOf(pure, 'payment', payment);
  return spending !== null ? nameOf(pure, 'spending', spending) : nameOf(pure, 'reversal', reversal!);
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
  for (const measure of measures) append(byAccount, measure.account, measure);
  for (const name of reversed.keys()) byName.delete(name);
  const all = [...byName.values()];
  const subscriptions = all.flatMap(({ subscription }) => subscription ?? []);
  return {
    tariffs: all.flatMap(({ tariff }) => start(pure, tariff, decided)).sort(compareStarts),
    subscriptions: bySubscriber(subscriptions.sort(ofSubscriptions(pure))),
    payments: all.flatMap(({ payment }) => payment ?? []).sort(ofPayments(pure)),
    spendings: all.flatMap(({ spending }) => spending ?? []).sort(ofSpendings(pure)),
    uses: bySubscriber(mergeUses(pure, uses)),
    reversed,
    measures: byAccount,
    refunds: measures.flatMap((one) =>
      one.kind === 'refund' && one.liftedWallUs === null ? refundOf(pure, one) : [],
    ),
  };
}

function findMeasures(
  byName: ReadonlyMap<string, LedgerDocument>,
  reversed: ReadonlyMap<string, Reversed>,
): Measure[] {
  const measures: Measure[] = [];
  for (const [name, { reversal: signed }] of byName) {
    const action = readMeasure(signed);
    if (signed === null || action === null) continue;
    const liftedWallUs = reversed.get(name)?.reversal.wallUs ?? null;
    measures.push({ ...action, name, account: signed.subscriber!, signed, liftedWallUs });
  }
  return measures.sort(
    (left, right) => left.signed.wallUs - right.signed.wallUs || (left.name < right.name ? -1 : 1),
  );
}

function refundOf(pure: Pure, { name, account, to, micros, signed }: Measure<'refund'>): Refund {
  const { wallUs, reason } = signed;
  return { name, from: account, to: to === null ? null : pure.peerOf(to), micros, wallUs, reference: reason };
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
  const reversals = [...byName.values()].flatMap(({ reversal }) => reversal ?? []);
  const reversed = new Map<string, Reversed>();
  for (const reversal of reversals.sort(inOrder((one) => nameOf(pure, 'reversal', one)))) {
    const document = byName.get(reversal.entry);
    if (document === undefined || reversed.has(reversal.entry)) continue;
    if (entryKindOf(document) !== reversal.sort || subscriberOf(document) !== reversal.subscriber) continue;
    // A signed reversal cannot cancel a tariff that was subject to a vote.
    if (document.tariff !== null && decided !== null && needsVote(document.tariff, decided)) continue;
    reversed.set(reversal.entry, { document, reversal });
  }
  return reversed;
}

/** Adds entries, which must be neither reversals nor reversed. Faster than `collectRecords` for a large ledger. */
export function withDocuments(
  pure: Pure,
  records: Records,
  documents: readonly LedgerDocument[],
  decided: DecidedTariffs | null,
): Records {
  const tariffs = documents.flatMap(({ tariff }) => start(pure, tariff, decided));
  const payments = documents.flatMap(({ payment }) => payment ?? []);
  const spendings = documents.flatMap(({ spending }) => spending ?? []);
  const subscriptions = documents.flatMap(({ subscription }) => subscription ?? []);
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
function start(pure: Pure, tariff: Tariff | null, decided: DecidedTariffs | null): TariffInForce[] {
  if (tariff === null) return [];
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
