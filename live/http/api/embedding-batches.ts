/** Embeds a batch of texts. A large one is split into consecutive requests, because one answer holds at most 4 MiB. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Request } from 'express';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Refused } from '../../../core/schema/kinds.ts';
import {
  CLUSTER_UNREACHABLE,
  NO_CAPABLE_NODE,
  NOT_READY,
  OVERLOADED,
} from '../../../core/schema/outcomes.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { MAX_CONTENT_BYTES } from '../../devices/contents.ts';
import { ANSWER_HEADER_BYTES, MAX_VECTOR_BYTES } from '../../devices/payloads.ts';
import type { EmbedTask, Output, Task } from '../../inference/task.ts';
import { reserve, reservedBytesOf, ShareUsed } from '../base/memory-shares.ts';
import { ApiError } from '../base/api-errors.ts';
import type { BatchBill, BatchBills } from '../inference/batch-bills.ts';
import type { RequestOutcome } from '../inference/gateway-user.ts';

/** Only an answer shows the size of the model's vectors, so the first part assumes the largest. */
const FIRST_PART_TEXTS = textsPerPart(MAX_VECTOR_BYTES);

const NOT_RECORDED = new ApiError(503, 'not_ready', 'The gateway could not record the usage. Retry later.', {
  retryAfterMs: 1_000,
});

const STOPPING = new ApiError(503, 'not_ready', 'The gateway is shutting down. Retry later.', {
  retryAfterMs: 1_000,
});

/** A later part is retried after these refusals, because its node may be paused or restarting. */
const PASSING_REFUSALS = [NO_CAPABLE_NODE, NOT_READY, OVERLOADED, CLUSTER_UNREACHABLE];
const RETRY_MS = 2_000;
/** The retries of one part last for a minute. A model that fails on the part gets fewer, because it does the work each time. */
const RETRIES = 30;
const MODEL_RETRIES = 5;

export interface Served {
  readonly ending: RequestOutcome;
  /** Null if the request failed. */
  readonly output: Output | null;
}

export interface BatchRequest {
  readonly request: Request;
  readonly person: Peer;
  readonly model: string;
  readonly task: EmbedTask;
  leftMs(): number;
  /** Runs one part. `batch` is the number of the batch, if it is split. */
  ask(part: Task, batch?: number): Promise<Served>;
}

export class EmbeddingBatches {
  private readonly bills: BatchBills;
  /** The size of each model's last vectors, from which the next batch's memory is estimated. */
  private readonly vectorBytes = new Map<string, number>();

  constructor(bills: BatchBills) {
    this.bills = bills;
  }

  /** Passes the joined result of all parts to `deliver`, or that of the first part that fails. Only the former is billed. */
  async serve(batch: BatchRequest, deliver: (served: Served) => Promise<void>): Promise<void> {
    if (batch.task.inputs.length <= FIRST_PART_TEXTS) return deliver(await this.askInParts(batch));
    if (this.bills.isStopping) throw STOPPING;
    const bill = this.bills.begin(batch.person, batch.leftMs());
    if (bill === null) throw new ShareUsed();
    try {
      const served = await this.askInParts(batch, bill);
      if (served.output !== null && !(await this.charge(batch, bill))) throw NOT_RECORDED;
      await deliver(served);
    } finally {
      this.bills.close(bill);
    }
  }

  /** A client that disconnects before the record is stored pays nothing. */
  private charge({ request }: BatchRequest, bill: BatchBill): Promise<boolean> {
    if (request.res!.closed) return Promise.resolve(false);
    request.res!.once('close', () => this.bills.close(bill));
    return this.bills.charge(bill);
  }

  private async askInParts(batch: BatchRequest, bill?: BatchBill): Promise<Served> {
    const { request, model, task } = batch;
    const bodyBytes = reservedBytesOf(request);
    const vectors: Float32Array[] = [];
    let contextTokens = 0;
    let vectorBytes = this.vectorBytes.get(model) ?? MAX_VECTOR_BYTES;
    let count = FIRST_PART_TEXTS;
    for (;;) {
      await reserve(request, bodyBytes + task.inputs.length * vectorBytes, batch.leftMs());
      const inputs = task.inputs.slice(vectors.length, vectors.length + count);
      const { ending, output } = await askPart(batch, { ...task, inputs }, bill, vectors.length === 0);
      if (ending.answer === null || output?.kind !== 'embeddings') return { ending, output: null };
      vectors.push(...output.vectors);
      contextTokens += ending.answer.contextTokens;
      vectorBytes = vectors[0]!.byteLength;
      if (task.dimensions === undefined) this.vectorBytes.set(model, vectorBytes);
      if (vectors.length === task.inputs.length)
        return {
          ending: { ...ending, answer: { ...ending.answer, contextTokens } },
          output: { ...output, vectors },
        };
      count = textsPerPart(vectorBytes);
    }
  }
}

async function askPart(
  batch: BatchRequest,
  part: Task,
  bill: BatchBill | undefined,
  isFirst: boolean,
): Promise<Served> {
  for (let retries = 0; ; retries++) {
    const served = await batch.ask(part, bill?.originBoot);
    const { refused } = served.ending;
    if (isFirst || retries >= retriesAfter(refused) || batch.leftMs() < 2 * RETRY_MS) return served;
    await sleep(RETRY_MS);
    if (batch.request.res!.closed) return served;
  }
}

function retriesAfter(refused: Refused | null): number {
  if (refused === null || !PASSING_REFUSALS.includes(refused.code)) return 0;
  return codeOf(refused.detail) === 'accelerator-error' ? MODEL_RETRIES : RETRIES;
}

function textsPerPart(vectorBytes: number): number {
  return Math.max(1, Math.floor((MAX_CONTENT_BYTES - ANSWER_HEADER_BYTES) / vectorBytes));
}
