import { check } from '../../kernel/check.ts';
import { compareTexts } from '../../kernel/texts.ts';
import type { Peer } from '../../kernel/peers.ts';
import { list, record, type Of } from '../../kernel/shape.ts';
import { NEVER_US, SECOND_US } from '../../kernel/time.ts';
import type { AnsweredRequest, CrossClusterAnswer } from '../../requests/node.ts';
import { kindOf } from '../../schema/kinds.ts';
import type { Answer } from '../../schema/request-bodies.ts';
import { nameOfRequest } from '../ledger/names.ts';
import { accountShape, crossingId, type Account } from '../ledger/settlement-documents.ts';
import {
  accountBetween,
  accountsOf,
  batchShape,
  batchVersionShape,
  isRemovedBridge,
  keyOf,
  expiredBeforeUs,
  MAX_BATCH,
  nameOfBatch,
  replicasOf,
  type Batch,
  type Entry,
  type AccountState,
  type SettlementRecord,
  type SettlementStep,
} from './state.ts';

/**
 * A crossing is a priced answer served between two clusters. A bridge records each crossing as an entry and replicates
 * it to the cluster's two top-ranked bridges. Entries are stored in append-only batches, so the longer of two replicas
 * of a batch contains the shorter.
 */

export const ENTRIES = kindOf('REPLICATE', 9);
export const ENTRIES_ACK = kindOf('REPLICATE', 10);
/** Anti-entropy: a bridge lists its batches, and the receiver sends any that it should have but lacks. */
export const ENTRIES_SYNC = kindOf('DISCOVER', 13);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [ENTRIES]: Entries;
    [ENTRIES_ACK]: EntriesAck;
    [ENTRIES_SYNC]: EntriesSync;
  }
}

export const entriesShape = record({ account: accountShape, name: crossingId, batch: batchShape });
export type Entries = Readonly<Of<typeof entriesShape>>;
export const entriesAckShape = record({ account: accountShape, kept: batchVersionShape });
export type EntriesAck = Readonly<Of<typeof entriesAckShape>>;
const MAX_NAMES = 2_048;
export const entriesSyncShape = record({ account: accountShape, kept: list(batchVersionShape, MAX_NAMES) });
export type EntriesSync = Readonly<Of<typeof entriesSyncShape>>;

/** How long entries are buffered before a write. A crash loses at most the entries of this interval. */
const WRITE_US = SECOND_US;
/** Maximum batches sent at once. Unacknowledged batches are resent after AGAIN_US. */
const MAX_SENT = 16;
const RETRY_US = 5 * SECOND_US;
/** Maximum batches per account. Further crossings are not recorded. */
const MAX_BATCHES = 1_024;

export function openAccount(step: SettlementStep, account: Account): AccountState {
  const { now } = step;
  step.state ??= {
    accounts: new Map(),
    signing: new Map(),
    copying: new Map(),
    nextUs: now.monoUs,
    nextRoundUs: now.monoUs,
  };
  const { accounts } = step.state;
  const key = keyOf(account);
  const known = accounts.get(key);
  if (known !== undefined) return known;

  const held: AccountState = {
    account,
    unwritten: [],
    writeUs: NEVER_US,
    growing: '',
    batches: new Map(),
    uncopied: [],
    statements: [],
    settled: new Map(),
    remittances: new Map(),
    reading: null,
    offer: null,
    refused: '',
    writing: 0,
    idleWallUs: now.wallUs,
    contactRounds: 0,
    contactWallUs: 0,
    arrears: null,
    isLimited: false,
    notice: null,
    unsettled: null,
  };
  accounts.set(key, held);
  step.state.nextUs = now.monoUs;
  return held;
}

/** Records a crossing, unless it is free. */
export function recordCrossing(
  step: SettlementStep,
  request: AnsweredRequest,
  { contextTokens, generatedTokens }: Answer,
  { cluster, isServed }: CrossClusterAnswer,
): void {
  const { own, held: agreements } = step.node.bridge!.agreements;
  const peering = agreements.get(cluster)?.peering;
  if (!peering?.price) return;
  const server = isServed ? own : cluster;
  const { currency, leftMicros, rightMicros } = peering.price;
  const microsPerThousand = peering.left.genesis === server ? leftMicros : rightMicros;
  const micros = Math.floor(((contextTokens + generatedTokens) * microsPerThousand) / 1_000);
  if (micros === 0) return;
  const held = openAccount(step, accountBetween(own, cluster, currency));
  if (held.batches.size >= MAX_BATCHES) return;
  const isLeft = server === held.account.left;
  // Both clusters derive the same id, which is a prefix of the usage record id.
  const id = nameOfRequest(step.node.pure, request).slice(0, 32);
  const dueUs = held.unwritten.length === 0 ? step.now.monoUs + WRITE_US : held.writeUs;
  held.unwritten.push({ id, isLeft, micros, wallUs: step.now.wallUs });
  if (step.node.affiliation?.isStopping === true) flushEntries(step);
  else if (held.unwritten.length >= MAX_BATCH) writeEntries(step, held);
  else held.writeUs = Math.min(held.writeUs, step.now.monoUs + WRITE_US);
  step.state!.nextUs = Math.min(step.state!.nextUs, held.writeUs);
  check?.(
    'state-consistent',
    held.unwritten.length === 0 || Math.max(held.writeUs, step.state!.nextUs) <= dueUs,
    'a crossing is written late',
  );
}

/** Writes and replicates all buffered entries at once, because the node is about to stop. */
export function flushEntries(step: SettlementStep): void {
  const { state } = step;
  if (state === null) return;
  for (const held of accountsOf(state)) writeEntries(step, held);
  state.nextUs = step.now.monoUs;
}

/** Writes pending entries. They extend the current batch until it is full, which keeps the record count low. */
export function writeEntries(step: SettlementStep, held: AccountState): void {
  const { unwritten } = held;
  held.unwritten = [];
  held.writeUs = NEVER_US;
  if (unwritten.length === 0) return;
  const before = held.batches.get(held.growing) ?? [];
  const isFull = before.length === 0 || before.length + unwritten.length > MAX_BATCH;
  if (isFull) held.growing = nameOfBatch(step, unwritten);
  storeBatch(step, held, held.growing, isFull ? unwritten : [...before, ...unwritten]);
  for (const to of keepersOf(step, held)) planCopy(held, held.growing, to);
}

/** Queues a batch to be sent to another bridge immediately. */
export function planCopy(held: AccountState, name: string, to: Peer): void {
  held.uncopied = held.uncopied.filter((one) => one.name !== name || one.to !== to);
  held.uncopied.push({ name, to, againUs: 0 });
}

/** Returns the other bridges of this cluster that must replicate every entry. */
function keepersOf(step: SettlementStep, { account }: AccountState): readonly Peer[] {
  return replicasOf(step, account).filter((bridge) => bridge !== step.node.self);
}

/** Stores a batch and returns the write id. */
function storeBatch(step: SettlementStep, held: AccountState, name: string, batch: Batch): number {
  held.batches.set(name, batch as Entry[]);
  held.unsettled = null;
  return storeRecord(step, held.account, `entries/${name}`, { batch: { name, entries: batch as Entry[] } });
}

export function storeRecord(
  step: SettlementStep,
  account: Account,
  key: string,
  kept: Partial<SettlementRecord> | null,
): number {
  const saved = { account, batch: null, statement: null, page: null, remittance: null, ...kept };
  return step.keep(`${keyOf(account)}/${key}`, kept === null ? null : saved);
}

/** Sends queued batches to other bridges, retrying until each is acknowledged. */
export function sendEntries(step: SettlementStep, held: AccountState): void {
  const { account, batches } = held;
  held.uncopied = held.uncopied.filter(({ name }) => batches.has(name));
  const due = held.uncopied
    .filter(({ to, againUs }) => step.now.monoUs >= againUs && !isRemovedBridge(step, to))
    .slice(0, MAX_SENT);
  for (const one of due) {
    one.againUs = step.now.monoUs + RETRY_US;
    step.send(ENTRIES, one.to, { account, name: one.name, batch: batches.get(one.name)! });
  }
}

/** Handles another bridge's acknowledgement of a batch. */
export function onEntriesAck(
  { uncopied, batches }: AccountState,
  { name, count }: EntriesAck['kept'],
  by: Peer,
): void {
  const place = uncopied.findIndex((one) => one.name === name && one.to === by);
  if (place >= 0 && count >= (batches.get(name)?.length ?? 0)) uncopied.splice(place, 1);
}

/** Stores a batch from another bridge, and acknowledges it once it is on disk. */
export function onEntries(
  step: SettlementStep,
  held: AccountState,
  { account, name, batch }: Entries,
  from: Peer,
): void {
  const before = held.batches.get(name) ?? [];
  const beforeUs = expiredBeforeUs(held);
  const isLapsed = batch.every(({ wallUs }) => wallUs < beforeUs);
  const isKnown = before.length >= batch.length;
  if (!isKnown && !before.every(({ id }, i) => batch[i]!.id === id)) return;
  const kept = { name, count: batch.length };
  if (isLapsed || isKnown) step.send(ENTRIES_ACK, from, { account, kept });
  else if (held.batches.size < 2 * MAX_BATCHES) {
    // After a disk loss, this bridge may have marked a month as idle before these entries arrived.
    held.idleWallUs = batch.reduce((least, { wallUs }) => Math.min(least, wallUs), held.idleWallUs);
    step.state!.copying.set(storeBatch(step, held, name, batch), { account, kept, to: from });
  }
}

export function syncEntriesWith(step: SettlementStep, { account, batches }: AccountState, to: Peer): void {
  if (isRemovedBridge(step, to)) return;
  const kept = [...batches].map(([name, { length }]) => ({ name, count: length }));
  step.send(ENTRIES_SYNC, to, {
    account,
    kept: kept.sort((left, right) => compareTexts(left.name, right.name)).slice(0, MAX_NAMES),
  });
}

/** Queues the batches that another bridge lacks, e.g. because it is new or lost its disk. */
export function onEntriesSync(
  step: SettlementStep,
  held: AccountState,
  { account, kept }: EntriesSync,
  from: Peer,
): void {
  if (!replicasOf(step, account).includes(from)) return;
  const counts = new Map(kept.map(({ name, count }) => [name, count]));
  const lacks = [...held.batches].filter(([name, { length }]) => (counts.get(name) ?? 0) < length);
  for (const name of lacks.map(([one]) => one).sort(compareTexts)) planCopy(held, name, from);
}

/** Deletes batches whose entries have all expired or been settled, except by the last statement, which may be replaced. */
export function dropBatches(step: SettlementStep, held: AccountState): void {
  const { account, statements, batches, settled } = held;
  const sinceUs = expiredBeforeUs(held);
  const over = new Set<string>();
  for (const [number, pages] of settled)
    if (number < statements.length) for (const items of pages) for (const { id } of items) over.add(id);
  for (const [name, batch] of batches) {
    if (!batch.every(({ id, wallUs }) => wallUs < sinceUs || over.has(id))) continue;
    batches.delete(name);
    storeRecord(step, account, `entries/${name}`, null);
  }
  held.unsettled = null;
}
