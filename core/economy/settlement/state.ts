import { compareTexts } from '../../kernel/texts.ts';
import { hashDocument } from '../../kernel/document-codec.ts';
import type { Peer } from '../../kernel/peers.ts';
import {
  derived,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  shared,
  table,
  text,
  upTo,
  type Of,
} from '../../kernel/shape.ts';
import { isRemoved } from '../../trust/genesis.ts';
import type { Step } from '../../feature/feature.ts';
import { documentId } from '../ledger/documents.ts';
import {
  accountShape,
  arrearsShape,
  crossingId,
  itemsShape,
  remittanceShape,
  statementShape,
  type Account,
  type StatementItem,
  type Statement,
} from '../ledger/settlement-documents.ts';

/** A bridge's own record of a crossing (an answer served between clusters). */
const entryShape = record({
  id: crossingId,
  isLeft: flag,
  micros: integer,
  /** Time of the crossing, by that bridge's wall clock. */
  wallUs: integer,
});
export type Entry = Of<typeof entryShape>;
/** Maximum entries per batch, the unit of storage and replication. */
export const MAX_BATCH = 128;
export const batchShape = list(entryShape, MAX_BATCH);
export type Batch = readonly Entry[];
/** A batch's name and length. Batches are append-only, so the length identifies the version. */
export const batchVersionShape = record({ name: crossingId, count: upTo(MAX_BATCH) });

/** Maximum pages of items per statement. */
export const MAX_PAGES = 256;
const pagesShape = list(shared(itemsShape), MAX_PAGES);
/** Enough for centuries of monthly statements. */
const MAX_STATEMENTS = 4_096;

/** A paged read of items from another bridge. */
const readingShape = record({
  from: peer,
  /** Statement number, or 0 for the other side's unsettled entries. */
  number: integer,
  untilWallUs: integer,
  /** Number of the latest fully signed statement that this node has heard of. */
  lastNumber: integer,
  items: list(shared(itemsShape), MAX_PAGES),
  /** Items received, including any that were discarded. */
  heard: integer,
  /** The last id received. `askedUs` is the time of the last request. */
  after: crossingId,
  askedUs: integer,
  tries: integer,
});
export type Reading = Of<typeof readingShape>;

/** A bridge's state for one account. */
const accountStateShape = record({
  account: shared(accountShape),
  /** Buffered entries, which are written at `writeUs`. */
  unwritten: list(shared(entryShape), MAX_BATCH),
  writeUs: integer,
  /** Name of the batch that receives new entries, or ''. */
  growing: crossingId,
  /** Batches by name. They hold all unsettled entries and those in the latest statement. */
  batches: table(crossingId, shared(batchShape)),
  /** Batches that other bridges of this cluster have not yet acknowledged. */
  uncopied: list(record({ name: crossingId, to: peer, againUs: integer }), 1 << 16),
  /** All statements signed by both sides, oldest first. */
  statements: list(shared(statementShape), MAX_STATEMENTS),
  /** Items of the most recent statements, by statement number. */
  settled: table(integer, pagesShape),
  /** Keyed by statement number. */
  remittances: table(integer, shared(remittanceShape)),
  reading: optional(readingShape),
  /** The statement that this node has offered for countersigning. It expires at `untilUs`. */
  offer: optional(
    record({ statement: shared(statementShape), pages: pagesShape, untilUs: integer, tellUs: integer }),
  ),
  /** Hash of the last offer that this node refused to sign. */
  refused: documentId,
  /** Write id of the last statement, or 0 once it is on disk. */
  writing: integer,
  /** Wall time up to which the node found nothing to settle. Initially the time at which it opened the account. */
  idleWallUs: integer,
  /** The rounds since this bridge started in which it had a session with the other cluster, and the time of the latest. */
  contactRounds: integer,
  contactWallUs: integer,
  /** `arrears` is the other cluster's overdue debt; `notice` is ours. If `isLimited`, it gets only lifeline requests. */
  arrears: optional(arrearsShape),
  isLimited: flag,
  notice: optional(arrearsShape),
  unsettled: derived<UnsettledEntries | null>(),
});
export type AccountState = Of<typeof accountStateShape>;

export const settlementShape = record({
  /** Keyed by `keyOf`. */
  accounts: table(text(160), accountStateShape),
  /** Pending signatures, and pending writes of other bridges' batches, by request id. */
  signing: table(integer, record({ statement: shared(statementShape), pages: pagesShape })),
  copying: table(integer, record({ account: shared(accountShape), kept: batchVersionShape, to: peer })),
  /** Monotonic times. */
  nextUs: integer,
  nextRoundUs: integer,
});
export type Settlement = Of<typeof settlementShape>;
export type SettlementStep = Step<Settlement>;

/** A disk record: a batch, a statement, a page of statement items or a remittance. */
export const settlementRecordShape = record({
  account: accountShape,
  batch: optional(record({ name: crossingId, entries: batchShape })),
  statement: optional(statementShape),
  /** One page of a statement's items. Pages are written in order. */
  page: optional(record({ statement: integer, items: itemsShape })),
  remittance: optional(remittanceShape),
});
export type SettlementRecord = Readonly<Of<typeof settlementRecordShape>>;

export function keyOf({ left, right, currency }: Account): string {
  return `${left.slice(0, 32)}-${right.slice(0, 32)}-${currency}`;
}

export function accountBetween(one: string, other: string, currency: string): Account {
  return one < other ? { left: one, right: other, currency } : { left: other, right: one, currency };
}

/** Returns the accounts in the same order on every node. */
export function accountsOf({ accounts }: Settlement): AccountState[] {
  return [...accounts.keys()].sort(compareTexts).map((key) => accounts.get(key)!);
}

export function hasUnwrittenEntries(settlement: Settlement): boolean {
  return accountsOf(settlement).some(({ unwritten }) => unwritten.length > 0);
}

/** Entries that are neither settled nor expired, by id, with the ids sorted. */
export interface UnsettledEntries {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly ids: readonly string[];
}

/** An entry that is still unsettled after this many periods expires and is no longer owed. */
export const PERIODS = 3;

/** Returns the time before which entries count as expired, including those of statements fetched without items. */
export function expiredBeforeUs({ statements, settled }: AccountState): number {
  const isForgotten = ({ number, count }: Statement): boolean => count > 0 && !settled.get(number)?.length;
  const forgottenUs = statements.findLast(isForgotten)?.wallUs ?? -1;
  return Math.max(statements.at(-PERIODS)?.wallUs ?? 0, forgottenUs + 1);
}

export function unsettledOf(held: AccountState): UnsettledEntries {
  held.unsettled ??= findUnsettled(held);
  return held.unsettled;
}

function findUnsettled(held: AccountState): UnsettledEntries {
  const settled = new Set<string>();
  for (const pages of held.settled.values())
    for (const items of pages) for (const { id } of items) settled.add(id);
  const sinceUs = expiredBeforeUs(held);
  const entries = new Map<string, Entry>();
  for (const batch of held.batches.values())
    for (const entry of batch) {
      if (entry.wallUs < sinceUs || settled.has(entry.id)) continue;
      const other = entries.get(entry.id);
      if (other === undefined || compareEntries(entry, other) < 0) entries.set(entry.id, entry);
    }
  return { entries, ids: [...entries.keys()].sort(compareTexts) };
}

/** If two bridges recorded the same request, the cheaper entry wins. */
function compareEntries(left: Entry, right: Entry): number {
  return (
    left.micros - right.micros || Number(left.isLeft) - Number(right.isLeft) || left.wallUs - right.wallUs
  );
}

export function nameOfBatch({ node }: SettlementStep, batch: Batch): string {
  return hashDocument(node.pure, batchShape, batch as Entry[]).slice(0, 32);
}

const partShape = record({ before: text(128), items: itemsShape });

export function hashItems({ node }: SettlementStep, pages: readonly (readonly StatementItem[])[]): string {
  let before = '';
  for (const items of pages)
    before = hashDocument(node.pure, partShape, { before, items: items as StatementItem[] });
  return before;
}

/** Number of a cluster's bridges that receive every entry of an account. The others store only their own. */
const REPLICAS = 2;

/** Ranks a cluster's bridges for an account. The first is the signer. Both clusters skip removed bridges. */
export function rankBridges(
  { node }: Pick<SettlementStep, 'node'>,
  { left, right }: Account,
  cluster: string,
): Peer[] {
  const { directory, agreements } = node.bridge!;
  const listed = directory.entries.get(cluster)?.record.bridges ?? [];
  // A partner's record arrives without its removed bridges.
  const bridges =
    cluster === agreements.own ? listed.filter((one) => !isRemoved(node.config.genesis, one.peer)) : listed;
  if (bridges.length === 1) return [bridges[0].peer];
  const placeOf = (bridge: Peer): string => hashDocument(node.pure, placeShape, { left, right, bridge });
  return bridges
    .map(({ peer: bridge }) => ({ bridge, place: placeOf(bridge) }))
    .sort((one, other) => (one.place < other.place ? -1 : 1))
    .map(({ bridge }) => bridge);
}
const placeShape = record({ left: documentId, right: documentId, bridge: peer });

/** Returns the bridges of this cluster that receive every entry of an account. */
export function replicasOf(step: Pick<SettlementStep, 'node'>, account: Account): Peer[] {
  return rankBridges(step, account, step.node.bridge!.agreements.own).slice(0, REPLICAS);
}

/** Returns true for a bridge that this cluster has removed. The record lists it until operators sign a new one. */
export function isRemovedBridge({ node }: SettlementStep, bridge: Peer): boolean {
  return isRemoved(node.config.genesis, bridge);
}

export function signerOf(step: SettlementStep, account: Account, cluster: string): Peer | undefined {
  return rankBridges(step, account, cluster)[0];
}
