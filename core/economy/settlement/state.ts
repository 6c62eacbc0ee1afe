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
  type Item,
  type Statement,
} from './documents.ts';

/** An answer that has crossed the border, as a bridge has entered it. */
export const entryShape = record({
  id: crossingId,
  isLeft: flag,
  micros: integer,
  /** When it crossed, by the clock of that bridge. */
  wallUs: integer,
});
export type Entry = Of<typeof entryShape>;
/** Entries are stored and copied by the batch. */
export const MAX_BATCH = 128;
export const batchShape = list(entryShape, MAX_BATCH);
export type Batch = readonly Entry[];
/** So many entries of a batch: it only grows. */
export const countedShape = record({ name: crossingId, count: upTo(MAX_BATCH) });

/** Pages of items that one statement can have. */
export const MAX_PAGES = 256;
const pagesShape = list(shared(itemsShape), MAX_PAGES);
/** Centuries of months. */
const MAX_STATEMENTS = 4_096;

/** Items that the node reads from another bridge, page by page. */
const readingShape = record({
  from: peer,
  /** Of which statement; 0: what the other side has not settled. */
  number: integer,
  untilWallUs: integer,
  /** The last statement that both sides have signed, as far as this node has heard. */
  lastNumber: integer,
  items: list(shared(itemsShape), MAX_PAGES),
  /** How many items have come, of which it may have kept fewer. */
  heard: integer,
  /** The last id that has come, and when it has asked for more. */
  after: crossingId,
  askedUs: integer,
  tries: integer,
});
export type Reading = Of<typeof readingShape>;

/** What a bridge holds of one account. */
export const heldShape = record({
  account: shared(accountShape),
  /** Entries of the last moment, and when they are written to the disk. */
  unwritten: list(shared(entryShape), MAX_BATCH),
  writeUs: integer,
  /** The batch that new entries are added to, '' for none. */
  growing: crossingId,
  /** By name: all that is not settled, and what was settled last. */
  batches: table(crossingId, shared(batchShape)),
  /** Which batches other bridges of the cluster are to have, until they say that they do. */
  uncopied: list(record({ name: crossingId, to: peer, againUs: integer }), 1 << 16),
  /** What both sides have signed, from the first on. */
  statements: list(shared(statementShape), MAX_STATEMENTS),
  /** The items of the last of these, by number. */
  settled: table(integer, pagesShape),
  /** By the number of the statement. */
  remittances: table(integer, shared(remittanceShape)),
  reading: optional(readingShape),
  /** What this node has signed first, and the other side has yet to sign; forgotten after some silence. */
  offer: optional(
    record({ statement: shared(statementShape), pages: pagesShape, untilUs: integer, tellUs: integer }),
  ),
  /** The name of the last offer that this node has not signed. */
  refused: documentId,
  /** Under which number the disk is to keep the last statement; 0: it is there. */
  writing: integer,
  /** When the node last found nothing to settle, or first heard of the account, by its wall clock. */
  idleWallUs: integer,
  /** With what the other side is in arrears, whether it is served lifelines only, and with what this side is by the word of the other. */
  arrears: optional(arrearsShape),
  isLimited: flag,
  notice: optional(arrearsShape),
  unsettled: derived<Unsettled | null>(),
});
export type Held = Of<typeof heldShape>;

export const settlementShape = record({
  /** By `keyOf`. */
  accounts: table(text(160), heldShape),
  /** What KEYS signs, and which batches the disk is to keep for others, by the number under which they were asked. */
  signing: table(integer, record({ statement: shared(statementShape), pages: pagesShape })),
  copying: table(integer, record({ account: shared(accountShape), kept: countedShape, to: peer })),
  /** By the steady clock. */
  nextUs: integer,
  nextRoundUs: integer,
});
export type Settlement = Of<typeof settlementShape>;
export type SettlementStep = Step<Settlement>;

/** One record of a disk: a batch, a statement, a page of its items, or that it is paid. */
export const keptShape = record({
  account: accountShape,
  batch: optional(record({ name: crossingId, entries: batchShape })),
  statement: optional(statementShape),
  /** Items of the statement of that number; pages are written in their order. */
  page: optional(record({ statement: integer, items: itemsShape })),
  remittance: optional(remittanceShape),
});
export type Kept = Readonly<Of<typeof keptShape>>;

export function keyOf({ left, right, currency }: Account): string {
  return `${left.slice(0, 32)}-${right.slice(0, 32)}-${currency}`;
}

export function accountBetween(one: string, other: string, currency: string): Account {
  return one < other ? { left: one, right: other, currency } : { left: other, right: one, currency };
}

/** In an order that is the same at every node. */
export function accountsOf({ accounts }: Settlement): Held[] {
  return [...accounts.keys()].sort(compareTexts).map((key) => accounts.get(key)!);
}

/** Entries that stand in no statement and have not lapsed: by id, and the ids in order. */
export interface Unsettled {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly ids: readonly string[];
}

/** Periods in which something can be settled: what only one side has then is nobody's debt any more. */
export const PERIODS = 3;

/** What has crossed before that has lapsed; also while the node reads the statements anew, and has the first of them. */
export function lapsedBeforeUs({ statements, settled }: Held): number {
  const isForgotten = ({ number, count }: Statement): boolean => count > 0 && !settled.get(number)?.length;
  const forgottenUs = statements.findLast(isForgotten)?.wallUs ?? -1;
  return Math.max(statements.at(-PERIODS)?.wallUs ?? 0, forgottenUs + 1);
}

export function unsettledOf(held: Held): Unsettled {
  held.unsettled ??= findUnsettled(held);
  return held.unsettled;
}

function findUnsettled(held: Held): Unsettled {
  const settled = new Set<string>();
  for (const pages of held.settled.values())
    for (const items of pages) for (const { id } of items) settled.add(id);
  const sinceUs = lapsedBeforeUs(held);
  const entries = new Map<string, Entry>();
  for (const batch of held.batches.values())
    for (const entry of batch) {
      if (entry.wallUs < sinceUs || settled.has(entry.id)) continue;
      const other = entries.get(entry.id);
      if (other === undefined || compareEntries(entry, other) < 0) entries.set(entry.id, entry);
    }
  return { entries, ids: [...entries.keys()].sort(compareTexts) };
}

/** Two bridges may have had one request answered: what costs less counts. */
function compareEntries(left: Entry, right: Entry): number {
  return (
    left.micros - right.micros || Number(left.isLeft) - Number(right.isLeft) || left.wallUs - right.wallUs
  );
}

export function nameOfBatch({ node }: SettlementStep, batch: Batch): string {
  return hashDocument(node.pure, batchShape, batch as Entry[]).slice(0, 32);
}

const partShape = record({ before: text(128), items: itemsShape });

/** The hash of all items of a statement. */
export function hashItems({ node }: SettlementStep, pages: readonly (readonly Item[])[]): string {
  let before = '';
  for (const items of pages) before = hashDocument(node.pure, partShape, { before, items: items as Item[] });
  return before;
}

/** Bridges of a cluster by how they rank for an account: the first signs, and the second has copies of all as well. */
export function rankBridges({ node }: SettlementStep, { left, right }: Account, cluster: string): Peer[] {
  const { directory } = node.bridge!;
  const bridges = directory.entries.get(cluster)?.record.bridges ?? [];
  if (bridges.length === 1) return [bridges[0].peer];
  const placeOf = (bridge: Peer): string => hashDocument(node.pure, placeShape, { left, right, bridge });
  return bridges
    .map(({ peer: bridge }) => ({ bridge, place: placeOf(bridge) }))
    .sort((one, other) => (one.place < other.place ? -1 : 1))
    .map(({ bridge }) => bridge);
}
const placeShape = record({ left: documentId, right: documentId, bridge: peer });

export function signerOf(step: SettlementStep, account: Account, cluster: string): Peer | undefined {
  return rankBridges(step, account, cluster)[0];
}
