import { CLASSES, type MessageClass } from '../schema/message-classes.ts';
import { KINDS } from './protocol.ts';

/**
 * The queue limit per message class. Excess envelopes are dropped and counted. Device replies are never dropped: they
 * are bounded by the number of calls, and the caller would otherwise wait forever.
 */
export const INBOX_LIMITS: readonly number[] = [Infinity, 4_096, 2_048, 1_024, 512, 256];

/** After this many envelopes, a due alarm runs even if more are waiting. */
export const STEPS_PER_TURN = 64;

/** A busy node's queue: FIFO per class, served in the order devices, membership, control, requests, replication, telemetry. */
export class Inbox<T> {
  size = 0;
  /** The number of items served since the inbox was empty or an alarm ran. */
  served = 0;
  readonly dropped: number[] = CLASSES.map(() => 0);
  private readonly queues: T[][] = CLASSES.map(() => []);
  private readonly heads: number[] = CLASSES.map(() => 0);

  /** Adds an item. Returns false, and drops the item, if its class is full. */
  offer(messageClass: MessageClass, item: T): boolean {
    const queue = this.queues[messageClass];
    if (queue.length - this.heads[messageClass] >= INBOX_LIMITS[messageClass]) {
      this.dropped[messageClass]++;
      return false;
    }
    queue.push(item);
    this.size++;
    return true;
  }

  take(): T | undefined {
    for (let i = 0; i < this.queues.length; i++) {
      const queue = this.queues[i];
      const head = this.heads[i];
      if (head >= queue.length) continue;
      const item = queue[head];
      this.heads[i]++;
      // Compact the queue in batches, which is cheaper than shifting on every call.
      if (this.heads[i] === queue.length || this.heads[i] >= 512) {
        queue.splice(0, this.heads[i]);
        this.heads[i] = 0;
      }
      this.size--;
      this.served = this.size === 0 ? 0 : this.served + 1;
      return item;
    }
    return undefined;
  }
}

export function classOfKind(kind: number): MessageClass {
  return KINDS[kind]?.class ?? 5;
}

/** Returns the simulated CPU time for handling an envelope. A `speedPpm` of 1,000,000 is normal speed. */
export function stepCostUs(kind: number, speedPpm: number): number {
  return Math.ceil(((KINDS[kind]?.costUs ?? 0) * 1_000_000) / speedPpm);
}
