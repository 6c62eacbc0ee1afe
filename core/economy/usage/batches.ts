/**
 * One usage record for a batch that a live gateway splits into several requests (R2-7).
 *
 * The parts share a subscriber and an `originBoot`, which is the batch's number. While the batch is open, their answers
 * only add to an unsigned record in memory. The record is stored once all parts have succeeded, and the gateway sends the
 * member nothing before that. A batch that fails, is cancelled or is lost in a crash therefore costs nothing.
 */
import type { Envelope } from '../../kernel/envelope.ts';
import { integer, record, upTo, type Of } from '../../kernel/shape.ts';
import type { Node } from '../../feature/node.ts';
import { kindOf } from '../../schema/kinds.ts';
import type { UsageRecord } from '../ledger/documents.ts';
import { usageOf, type Batch, type Pending, type UsageStep } from './state.ts';

/** Only the gateway's own HTTP server may send this. A user who could open a batch would get answers for free. */
export const BATCH = kindOf('REQUEST', 39);

export const BATCH_OPEN = 0;
/** Stores the batch's record, and is answered with its receipt. */
export const BATCH_CHARGE = 1;
/** Forgets the batch. A record that is not yet on disk is cancelled. */
export const BATCH_CLOSE = 2;

export const batchOrderShape = record({ action: upTo(BATCH_CLOSE), timeLeftUs: integer });
export type BatchOrder = Readonly<Of<typeof batchOrderShape>>;

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [BATCH]: BatchOrder;
  }
}

type BatchId = Pick<Envelope, 'origin' | 'originBoot'>;

/** Handles an order. Returns the record to sign and store, if there is one. */
export function onBatchOrder(step: UsageStep, order: BatchOrder, envelope: Envelope): Pending | null {
  const { origin, originBoot, n } = envelope;
  const { batches } = usageOf(step);
  const { monoUs } = step.now;
  // A full inbox may have dropped the order to close an earlier batch.
  for (const [number, { deadlineUs }] of batches) if (deadlineUs <= monoUs) batches.delete(number);
  if (order.action === BATCH_OPEN)
    batches.set(originBoot, { subscriber: origin, use: null, deadlineUs: monoUs + order.timeLeftUs });
  else if (order.action === BATCH_CLOSE) batches.delete(originBoot);
  const use = findBatch(step.node, envelope)?.use ?? null;
  return order.action === BATCH_CHARGE && use !== null ? { use, originBoot, n, isNew: true } : null;
}

/** Adds a part's usage to its batch. Returns false if the request belongs to no open batch. */
export function addToBatch({ node }: UsageStep, request: BatchId, part: UsageRecord): boolean {
  const batch = findBatch(node, request);
  if (batch === undefined) return false;
  const { use } = batch;
  batch.use =
    use === null
      ? part
      : {
          ...use,
          contextTokens: use.contextTokens + part.contextTokens,
          generatedTokens: use.generatedTokens + part.generatedTokens,
        };
  return true;
}

/** Returns true if the HTTP server still waits for this batch's receipt. */
export function isBatchAwaited({ node, now }: UsageStep, id: BatchId): boolean {
  const batch = findBatch(node, id);
  return batch !== undefined && now.monoUs < batch.deadlineUs;
}

/** Returns true if an open batch needs no record, because the cluster has no tariff or the caller has no account. */
export function isBatchFree(node: Node, id: BatchId): boolean {
  return findBatch(node, id)?.use === null;
}

function findBatch({ features }: Node, { origin, originBoot }: BatchId): Batch | undefined {
  const batch = features.usage?.batches.get(originBoot);
  return batch?.subscriber === origin ? batch : undefined;
}
