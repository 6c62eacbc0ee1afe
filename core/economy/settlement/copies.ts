/**
 * Replicates batches to every bridge of both clusters (R2-10).
 *
 * Bridges of one cluster trust each other, and exchange that cluster's batches unsigned. A bridge signs a batch when it
 * sends it across the border. The other cluster keeps the signature, so it can return the batch to a cluster that has
 * lost it, and cannot invent one.
 */
import type { Peer } from '../../kernel/peers.ts';
import { optional, record, type Of } from '../../kernel/shape.ts';
import { MS_US, NEVER_US, SECOND_US } from '../../kernel/time.ts';
import { kindOf } from '../../schema/kinds.ts';
import { nameOf } from '../ledger/names.ts';
import {
  accountShape,
  batchTermsShape,
  bridgeSignatureShape,
  type Entry,
} from '../ledger/settlement-documents.ts';
import { putBatch, releaseAnswers, writeBatch } from './batches.ts';
import { isOwnBridge, isOwnLeft, isOwnRecorder, isOwnSigner, otherBridgesOf, reach } from './parties.ts';
import {
  batchVersionShape,
  keyOfBatch,
  MAX_BATCHES,
  type AccountState,
  type Batch,
  type BatchVersion,
  type SettlementStep,
} from './state.ts';

export const ENTRIES = kindOf('REPLICATE', 9);
export const ENTRIES_ACK = kindOf('REPLICATE', 10);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [ENTRIES]: BatchCopy;
    [ENTRIES_ACK]: EntriesAck;
  }
}

export const batchCopyShape = record({ batch: batchTermsShape, signature: optional(bridgeSignatureShape) });
export type BatchCopy = Readonly<Of<typeof batchCopyShape>>;
export const entriesAckShape = record({ account: accountShape, kept: batchVersionShape });
export type EntriesAck = Readonly<Of<typeof entriesAckShape>>;

/** A bridge sends at most MAX_SENT copies in each COPY_US. */
const COPY_US = 200 * MS_US;
const MAX_SENT = 32;
/** An unacknowledged copy is sent this often, and then left to anti-entropy. */
const TRIES = 5;
const RETRY_US = SECOND_US / 2;

/** Queues a batch for other bridges, by default for all of them. */
export function planCopies(
  step: SettlementStep,
  held: AccountState,
  batch: Batch,
  bridges: readonly Peer[] = otherBridgesOf(step, held.account),
): void {
  const key = keyOfBatch(batch);
  held.uncopied = held.uncopied.filter((one) => one.key !== key || !bridges.includes(one.to));
  for (const to of bridges) held.uncopied.push({ key, to, dueUs: 0, tries: 0 });
  step.state!.nextUs = Math.min(step.state!.nextUs, Math.max(step.now.monoUs, held.nextCopyUs));
}

/** Sends the copies that are due. Returns the time at which more are. */
export function sendCopies(step: SettlementStep, held: AccountState): number {
  const { monoUs } = step.now;
  if (monoUs >= held.nextCopyUs) {
    // New entries come first, so that they do not wait behind a bridge's repair.
    const due = held.uncopied
      .filter(({ key, dueUs }) => monoUs >= dueUs && held.batches.has(key))
      .slice(-MAX_SENT);
    for (const one of due) {
      one.dueUs = monoUs + RETRY_US;
      one.tries++;
    }
    for (const key of new Set(due.map((one) => one.key))) {
      const receivers = due.filter((one) => one.key === key).map(({ to }) => to);
      sendBatch(step, held, held.batches.get(key)!, receivers);
    }
    if (due.length > 0) held.nextCopyUs = monoUs + COPY_US;
    held.uncopied = held.uncopied.filter(({ key, tries }) => tries < TRIES && held.batches.has(key));
  }
  const dueUs = held.uncopied.reduce((least, one) => Math.min(least, one.dueUs), NEVER_US);
  return Math.max(dueUs, held.nextCopyUs);
}

function sendBatch(
  step: SettlementStep,
  { account }: AccountState,
  { name, entries, signature }: Batch,
  receivers: readonly Peer[],
): void {
  const batch = { account, name, entries };
  const needSignature = signature === null ? receivers.filter((to) => !isOwnBridge(step, to)) : [];
  for (const to of receivers) {
    reach(step, account, to);
    if (!needSignature.includes(to)) step.send(ENTRIES, to, { batch, signature });
  }
  if (needSignature.length > 0)
    step.state!.signingBatches.set(step.sign(nameOf(step.node.pure, 'crossings', batch)), {
      batch,
      to: needSignature,
    });
}

export function onBatchSigned(step: SettlementStep, n: number, signature: string): void {
  const { node, state } = step;
  const signed = state?.signingBatches.get(n);
  if (signed === undefined) return;
  state!.signingBatches.delete(n);
  const copy = { batch: signed.batch, signature: { bridge: node.self, signature } };
  for (const to of signed.to) step.send(ENTRIES, to, copy);
}

/** Stores a batch from another bridge, and acknowledges it once it is on disk. */
export function onBatchCopy(step: SettlementStep, held: AccountState, copy: BatchCopy, from: Peer): void {
  const { name, entries } = copy.batch;
  const isOwn = isOwnBridge(step, from) ? copy.signature === null : copy.signature?.bridge !== from;
  const version = { isByLeft: isOwnLeft(step.node, held.account) === isOwn, name, count: entries.length };
  noteReceived(held, version);
  let batch = held.batches.get(keyOfBatch(version));
  if (batch === undefined || batch.entries.length < entries.length) {
    const hasRoom = batch !== undefined || countBatches(held, version.isByLeft) < 2 * MAX_BATCHES;
    const isExtension = (batch?.entries ?? []).every((entry, i) => isSameEntry(entry, entries[i]!));
    if (entries.length === 0 || !hasRoom || !isExtension || !isAuthentic(step, held, copy, from)) return;
    batch = putBatch(held, { ...version, entries, signature: isOwn ? null : copy.signature });
    writeBatch(step, held, batch);
  }
  if (!batch.senders.includes(from)) batch.senders.push(from);
  if (batch.storedCount >= entries.length) acknowledgeBatch(step, held, batch);
}

function isAuthentic(
  step: SettlementStep,
  held: AccountState,
  { batch, signature }: BatchCopy,
  from: Peer,
): boolean {
  const { pure } = step.node;
  if (signature === null) return isOwnRecorder(step, from);
  if (!pure.verify(signature.bridge, nameOf(pure, 'crossings', batch), signature.signature)) return false;
  if (isOwnBridge(step, from) || signature.bridge === from) return true;
  // A former bridge's key may be stolen, so it counts only until the second statement after its time.
  const wallUs = Math.max(held.statements.at(-2)?.wallUs ?? 0, ...batch.entries.map((entry) => entry.wallUs));
  return isOwnSigner(step, signature.bridge, wallUs);
}

function isSameEntry(one: Entry, other: Entry): boolean {
  return (
    one.id === other.id &&
    one.isLeft === other.isLeft &&
    one.micros === other.micros &&
    one.wallUs === other.wallUs
  );
}

function noteReceived(held: AccountState, { isByLeft, name, count }: BatchVersion): void {
  held.missing &&= held.missing.filter(
    (one) => one.isByLeft !== isByLeft || one.name !== name || one.count > count,
  );
}

export function countBatches({ batches }: AccountState, isByLeft: boolean): number {
  let count = 0;
  for (const batch of batches.values()) if (batch.isByLeft === isByLeft) count++;
  return count;
}

/** Tells the bridges that sent a batch how much of it is on disk. */
export function acknowledgeBatch(step: SettlementStep, { account }: AccountState, batch: Batch): void {
  const { isByLeft, name, storedCount: count, entries, senders } = batch;
  for (const to of senders) step.send(ENTRIES_ACK, to, { account, kept: { isByLeft, name, count } });
  if (count === entries.length) batch.senders = [];
}

/** A copy on another bridge also releases answers, so they do not wait for a full or stalled disk (R3-9). */
export function onEntriesAck(step: SettlementStep, held: AccountState, kept: BatchVersion, by: Peer): void {
  const key = keyOfBatch(kept);
  releaseAnswers(step, held, key, kept.count);
  if (kept.count >= (held.batches.get(key)?.entries.length ?? 0))
    held.uncopied = held.uncopied.filter((one) => one.key !== key || one.to !== by);
}
