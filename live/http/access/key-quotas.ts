/** Reserves the tokens of running requests against their API keys' quotas; see core/economy/api-keys/reservations.ts. */
import { randomInt } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { KEY_RESERVE } from '../../../core/economy/api-keys/api-keys.ts';
import type { Grant } from '../../../core/economy/api-keys/documents.ts';
import { keyStatusOf, SYNC_WAIT_US } from '../../../core/economy/api-keys/key-status.ts';
import { hasQuotaLeft, judgeReservation } from '../../../core/economy/api-keys/reservations.ts';
import { createEnvelope } from '../../../core/kernel/envelope.ts';
import { imagesOf } from '../../inference/task.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { InferenceRequest } from '../inference/gateway-user.ts';
import { refreshKeys } from './key-sync.ts';

export interface ApiKey {
  readonly id: string;
  readonly grant: Grant;
}

/** A gateway knows neither a model's context length nor how it encodes images, so it assumes these sizes. */
const UNLIMITED_ANSWER_TOKENS = 32_768;
const IMAGE_TOKENS = 4_096;

const MAX_POLL_MS = 20;
const MIN_PAUSE_MS = 20;
const MAX_PAUSE_MS = 250;

export class KeyQuotas {
  private readonly live: LiveNode;
  /** The key ids and idempotency keys of running requests. A retry joins its original, so it reserves nothing. */
  private readonly running = new Set<string>();
  private lastN = 0;

  constructor(live: LiveNode) {
    this.live = live;
  }

  /** Resolves to a function that ends the reservation, or to null if the request may not start now. */
  async reserve(
    key: ApiKey,
    asked: InferenceRequest,
    idempotencyKey: string | null,
  ): Promise<(() => void) | null> {
    const { driver } = this.live;
    const name = `${key.id} ${idempotencyKey}`;
    if (key.grant.quotaTokens === null || (idempotencyKey !== null && this.running.has(name)))
      return () => {};
    if (!hasQuotaLeft(driver.node, driver.readClocks(), key.id)) return null;
    const n = ++this.lastN;
    this.send(key, n, boundTokens(asked));
    // The other gateways' replies may also have revoked the key.
    if (!(await this.isGranted(n)) || keyStatusOf(driver.node, driver.readClocks(), key.id) !== 'active') {
      this.send(key, n, 0);
      return null;
    }
    if (idempotencyKey !== null) this.running.add(name);
    return () => {
      this.running.delete(name);
      this.send(key, n, 0);
    };
  }

  /** Waits before the next attempt, and learns meanwhile whether the other gateways' requests have ended. */
  async pause(): Promise<void> {
    refreshKeys(this.live);
    await sleep(randomInt(MIN_PAUSE_MS, MAX_PAUSE_MS));
  }

  private async isGranted(n: number): Promise<boolean> {
    const { driver } = this.live;
    // The core decides within SYNC_WAIT_US, unless it has dropped the message.
    const endMs = performance.now() + (2 * SYNC_WAIT_US) / 1_000;
    await nextTurn();
    for (let pollMs = 1; ; pollMs = Math.min(pollMs + 1, MAX_POLL_MS)) {
      const verdict = judgeReservation(driver.node, driver.readClocks(), n);
      if (verdict !== 'pending' || performance.now() >= endMs) return verdict === 'granted';
      await sleep(pollMs);
    }
  }

  private send({ id, grant: { owner } }: ApiKey, n: number, tokens: number): void {
    const { driver } = this.live;
    const header = { from: owner, origin: owner, to: driver.node.self };
    driver.deliverOwn(createEnvelope(header, KEY_RESERVE, { id, n, tokens }));
  }
}

/** Returns the most tokens that a request can use. A token of text covers at least one byte. */
function boundTokens({ task, maxTokens }: InferenceRequest): number {
  const text = JSON.stringify(task, (field, value: unknown) => (field === 'image_url' ? undefined : value));
  const answerTokens = task.kind === 'embed' ? 0 : maxTokens || UNLIMITED_ANSWER_TOKENS;
  return Buffer.byteLength(text) + imagesOf(task).length * IMAGE_TOKENS + answerTokens;
}
