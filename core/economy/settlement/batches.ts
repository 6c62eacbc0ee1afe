/** Stores the batches of an account, and releases the answers that wait for them. */
import { hashDocument } from '../../kernel/document-codec.ts';
import { peer, record } from '../../kernel/shape.ts';
import { entriesShape, MAX_BATCH, type Entry } from '../ledger/settlement-documents.ts';
import { isOwnLeft } from './parties.ts';
import {
  batchesOf,
  keyOfBatch,
  storeRecord,
  type AccountState,
  type Batch,
  type SettlementStep,
} from './state.ts';
import { createFinishedTest } from './unsettled.ts';

type BatchContents = Pick<Batch, 'isByLeft' | 'name' | 'entries' | 'signature'>;

/** Adds a batch to the account, or a longer version of one. */
export function putBatch(held: AccountState, { isByLeft, name, entries, signature }: BatchContents): Batch {
  const key = keyOfBatch({ isByLeft, name });
  const before = held.batches.get(key);
  const { storedCount = 0, writing = null, senders = [] } = before ?? {};
  const batch = { isByLeft, name, entries, signature, storedCount, writing, senders };
  held.batches.set(key, batch);
  const untilWallUs = held.period?.untilWallUs ?? -1;
  if (entries.slice(before?.entries.length ?? 0).some(({ wallUs }) => wallUs <= untilWallUs))
    held.period = null;
  return batch;
}

const firstEntriesShape = record({ bridge: peer, entries: entriesShape });

/** Adds this bridge's own entries, and starts to write them. They extend its current batch if they fit. */
export function appendEntries(step: SettlementStep, held: AccountState, added: Entry[]): Batch {
  const { node } = step;
  const growing = held.batches.get(held.growing);
  const contents =
    growing !== undefined && growing.entries.length + added.length <= MAX_BATCH
      ? { ...growing, entries: [...growing.entries, ...added] }
      : {
          isByLeft: isOwnLeft(node, held.account),
          name: hashDocument(node.pure, firstEntriesShape, { bridge: node.self, entries: added }).slice(
            0,
            32,
          ),
          entries: added,
          signature: null,
        };
  const batch = putBatch(held, contents);
  held.growing = keyOfBatch(batch);
  writeBatch(step, held, batch);
  return batch;
}

/** Writes a batch that has grown. Entries that arrive during a write share the next one. */
export function writeBatch(step: SettlementStep, held: AccountState, batch: Batch): void {
  const { name, entries, signature, storedCount, writing } = batch;
  if (writing !== null || storedCount === entries.length) return;
  const kept = { batch: { name, entries }, batchSignature: signature };
  const n = storeRecord(step, held.account, diskKeyOf(batch), kept);
  batch.writing = { n, count: entries.length };
  held.batchWrites.set(n, keyOfBatch(batch));
}

/** Handles a completed write. Returns its batch, or null if the write was of another record. */
export function onBatchWritten(step: SettlementStep, held: AccountState, n: number): Batch | null {
  const key = held.batchWrites.get(n);
  if (key === undefined) return null;
  held.batchWrites.delete(n);
  const batch = held.batches.get(key)!;
  batch.storedCount = batch.writing!.count;
  batch.writing = null;
  releaseAnswers(step, held, key, batch.storedCount);
  writeBatch(step, held, batch);
  return batch;
}

/** Releases the answers whose entries are among the first `count` of a batch, which are now on some bridge's disk. */
export function releaseAnswers(step: SettlementStep, held: AccountState, key: string, count: number): void {
  const released = held.waiting.filter((one) => one.key === key && one.count <= count);
  held.waiting = held.waiting.filter((one) => one.key !== key || one.count > count);
  for (const request of released) step.releaseCrossing(request);
}

export function dropFinishedBatches(step: SettlementStep, held: AccountState): void {
  for (const batch of batchesOf(held).filter(createFinishedTest(held))) {
    const key = keyOfBatch(batch);
    held.batches.delete(key);
    if (batch.writing !== null) held.batchWrites.delete(batch.writing.n);
    storeRecord(step, held.account, diskKeyOf(batch), null);
    releaseAnswers(step, held, key, batch.entries.length);
  }
}

function diskKeyOf({ name, signature }: Batch): string {
  return signature === null ? `entries/${name}` : `partner/${name}`;
}
