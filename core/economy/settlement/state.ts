import { compareTexts } from '../../kernel/texts.ts';
import { hashDocument } from '../../kernel/document-codec.ts';
import {
  derived,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  shared,
  sinceVersion,
  table,
  text,
  upTo,
  type Of,
} from '../../kernel/shape.ts';
import { SECOND_US } from '../../kernel/time.ts';
import type { Step } from '../../feature/feature.ts';
import { documentId } from '../ledger/documents.ts';
import {
  accountShape,
  arrearsShape,
  batchTermsShape,
  bridgeSignatureShape,
  crossingId,
  entriesShape,
  itemsShape,
  MAX_BATCH,
  remittanceShape,
  statementShape,
  type Account,
  type Entry,
  type StatementItem,
} from '../ledger/settlement-documents.ts';

/** Identifies a version of a batch. Batches are append-only, so the longer of two replicas contains the shorter. */
export const batchVersionShape = record({ isByLeft: flag, name: crossingId, count: upTo(MAX_BATCH) });
export type BatchVersion = Readonly<Of<typeof batchVersionShape>>;
/**
 * Requests are refused while either cluster has this many batches, which hold four full periods. Bridges accept copies
 * of twice as many.
 */
export const MAX_BATCHES = 2_048;
export const batchVersionsShape = list(batchVersionShape, 8 * MAX_BATCHES);

const batchKey = text(40);
/** Entries that one bridge has recorded, as this bridge knows them. */
const batchShape = record({
  /** True if a bridge of `left` recorded them. */
  isByLeft: flag,
  name: crossingId,
  entries: shared(entriesShape),
  /** The other cluster's signature. Null for this cluster's batches, which each bridge signs as it sends them. */
  signature: optional(shared(bridgeSignatureShape)),
  /** The number of entries on disk, and the write in progress. */
  storedCount: integer,
  writing: optional(record({ n: integer, count: integer })),
  /** The bridges that wait for an acknowledgement. */
  senders: list(peer, 256),
});
export type Batch = Of<typeof batchShape>;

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
  /** The last id received. `askedUs` is the time of the last request. */
  after: crossingId,
  askedUs: integer,
  tries: integer,
});
export type Reading = Of<typeof readingShape>;

const requestFields = { origin: peer, originBoot: integer, n: integer };

/** A bridge's state for one account. */
const accountStateShape = record({
  account: shared(accountShape),
  /** Both clusters' batches, by `keyOfBatch`. They hold all unsettled entries and those in the latest statement. */
  batches: table(batchKey, batchShape),
  /** Key of the batch that receives new entries, or ''. */
  growing: batchKey,
  /** The keys of the batches that are being written, by write id. */
  batchWrites: table(integer, batchKey),
  /** Answers that are held back until the first `count` entries of a batch are on a disk. */
  waiting: list(record({ key: batchKey, count: integer, ...requestFields }), 1 << 20),
  /** Batches that other bridges have not yet acknowledged, and the earliest time to send more of them. */
  uncopied: list(record({ key: batchKey, to: peer, dueUs: integer, tries: integer }), 1 << 20),
  nextCopyUs: integer,
  /** The batches that this bridge lacked when it started. Null until the other cluster has listed its batches. */
  missing: optional(batchVersionsShape),
  /** The earliest time to ask for that list again. */
  nextListUs: integer,
  /** Until this monotonic time, a bridge that has just started may lack payments. 0 once it knows that it does not. */
  mayLackPaymentsUntilUs: integer,
  /** The version of the ended peering whose last statement this bridge is known to have, or null. */
  finalVersion: optional(integer),
  /** All statements signed by both sides, oldest first. */
  statements: list(shared(statementShape), MAX_STATEMENTS),
  /** Items of the most recent statements, by statement number. */
  settled: table(integer, pagesShape),
  /** Keyed by `keyOfRemittance`. */
  remittances: table(documentId, shared(remittanceShape)),
  reading: optional(readingShape),
  /** The statement that this node has offered to the bridge `to` for countersigning. It expires at `untilUs`. */
  offer: optional(
    record({
      statement: shared(statementShape),
      pages: pagesShape,
      to: peer,
      untilUs: integer,
      tellUs: integer,
    }),
  ),
  /** This bridge's attempts at the next statement. Each goes to the next bridge of the other cluster. */
  attempts: integer,
  /** Hash of the last offer that this node refused to sign. */
  refused: documentId,
  /** Write id of the last statement, or 0 once it is on disk. */
  writing: integer,
  /** The end of a period that was cut short because it had too many entries, or 0. */
  earlyEndWallUs: integer,
  /** The rounds in which a statement has been due, and this bridge has been able to sign it. */
  overdueRounds: integer,
  /** The time since which this bridge has had signed entries that two statements omit, or null. */
  omittedSinceWallUs: optional(integer),
  /** `arrears` is the other cluster's overdue debt; `notice` is ours. If `isLimited`, it gets only lifeline requests. */
  arrears: optional(arrearsShape),
  isLimited: flag,
  /** When the other cluster was first told of its present arrears, or null. */
  noticedWallUs: optional(integer),
  /** When this bridge started, or first heard of the account. */
  openedWallUs: integer,
  notice: optional(arrearsShape),
  /** The amounts in `settled` by `keyOfItem`, and the period that was last examined. */
  settledMicros: derived<ReadonlyMap<string, number> | null>(),
  period: derived<Period | null>(),
});
export type AccountState = Of<typeof accountStateShape>;

/** The unsettled entries up to a time. */
export interface Period {
  readonly untilWallUs: number;
  /** The entries that their debtor has signed, in id order, and the same by `keyOfItem`. */
  readonly signed: readonly Entry[];
  readonly signedByKey: ReadonlyMap<string, Entry>;
  /** False if there is nothing to settle and nothing disputed. */
  readonly isOpen: boolean;
}

export const settlementShape = record({
  /** Keyed by `keyOf`. */
  accounts: table(text(160), accountStateShape),
  /** Pending signatures, by request id. */
  signingStatements: table(
    integer,
    record({ statement: shared(statementShape), pages: pagesShape, to: peer }),
  ),
  signingBatches: table(integer, record({ batch: shared(batchTermsShape), to: list(peer, 256) })),
  /** The operators' requests that are answered once a payment is on disk, by write id. */
  confirming: table(integer, record({ from: peer, attempt: integer, ...requestFields })),
  /** Monotonic times. */
  nextUs: integer,
  nextRoundUs: integer,
});
export type Settlement = Of<typeof settlementShape>;
export type SettlementStep = Step<Settlement>;

/** A disk record: a batch, a statement, a page of statement items, a remittance, or a field of the account's state. */
export const settlementRecordShape = record({
  account: accountShape,
  batch: optional(record({ name: crossingId, entries: entriesShape })),
  statement: optional(statementShape),
  /** One page of a statement's items. Pages are written in order. */
  page: optional(record({ statement: integer, items: itemsShape })),
  remittance: optional(remittanceShape),
  /** Set if `batch` is the other cluster's. */
  batchSignature: sinceVersion(2, bridgeSignatureShape),
  finalVersion: sinceVersion(2, integer),
  noticedWallUs: sinceVersion(2, integer),
});
export type SettlementRecord = Readonly<Of<typeof settlementRecordShape>>;

export function keyOf({ left, right, currency }: Account): string {
  return `${left.slice(0, 32)}-${right.slice(0, 32)}-${currency}`;
}

export function keyOfBatch({ isByLeft, name }: Pick<BatchVersion, 'isByLeft' | 'name'>): string {
  return `${isByLeft ? 'left' : 'right'} ${name}`;
}

export function accountBetween(one: string, other: string, currency: string): Account {
  return one < other ? { left: one, right: other, currency } : { left: other, right: one, currency };
}

/** Returns the accounts in the same order on every node. */
export function accountsOf({ accounts }: Settlement): AccountState[] {
  return [...accounts.keys()].sort(compareTexts).map((key) => accounts.get(key)!);
}

/** Returns the batches in the same order on every node. */
export function batchesOf({ batches }: AccountState): Batch[] {
  return [...batches.keys()].sort(compareTexts).map((key) => batches.get(key)!);
}

/** Three rounds of anti-entropy. The wait is bounded, because a debtor could withhold its lists. */
const CATCH_UP_US = 60 * SECOND_US;

export function openAccount(step: SettlementStep, account: Account): AccountState {
  const { monoUs, wallUs } = step.now;
  step.state ??= {
    accounts: new Map(),
    signingStatements: new Map(),
    signingBatches: new Map(),
    confirming: new Map(),
    nextUs: monoUs,
    nextRoundUs: monoUs,
  };
  const { state } = step;
  const known = state.accounts.get(keyOf(account));
  if (known !== undefined) return known;

  const held: AccountState = {
    account,
    batches: new Map(),
    growing: '',
    batchWrites: new Map(),
    waiting: [],
    uncopied: [],
    nextCopyUs: 0,
    missing: null,
    nextListUs: 0,
    mayLackPaymentsUntilUs: monoUs + CATCH_UP_US,
    finalVersion: null,
    statements: [],
    settled: new Map(),
    remittances: new Map(),
    reading: null,
    offer: null,
    attempts: 0,
    refused: '',
    writing: 0,
    earlyEndWallUs: 0,
    overdueRounds: 0,
    omittedSinceWallUs: null,
    arrears: null,
    isLimited: false,
    noticedWallUs: null,
    openedWallUs: wallUs,
    notice: null,
    settledMicros: null,
    period: null,
  };
  state.accounts.set(keyOf(account), held);
  state.nextUs = monoUs;
  state.nextRoundUs = monoUs;
  return held;
}

/** Stores one of an account's records, or deletes it if `kept` is null. Returns the write id. */
export function storeRecord(
  step: SettlementStep,
  account: Account,
  key: string,
  kept: Partial<SettlementRecord> | null,
): number {
  const empty = {
    batch: null,
    statement: null,
    page: null,
    remittance: null,
    batchSignature: null,
    finalVersion: null,
    noticedWallUs: null,
  };
  return step.keep(`${keyOf(account)}/${key}`, kept === null ? null : { account, ...empty, ...kept });
}

const partShape = record({ before: text(128), items: itemsShape });

export function hashItems({ node }: SettlementStep, pages: readonly (readonly StatementItem[])[]): string {
  let before = '';
  for (const items of pages)
    before = hashDocument(node.pure, partShape, { before, items: items as StatementItem[] });
  return before;
}
