/** Tells the core when a split batch begins and ends, so that it is billed once or not at all (core/economy/usage/batches.ts). */
import { randomInt } from 'node:crypto';
import {
  BATCH,
  BATCH_CHARGE,
  BATCH_CLOSE,
  BATCH_OPEN,
  isBatchFree,
} from '../../../core/economy/usage/batches.ts';
import { RECEIPT } from '../../../core/economy/usage/metering.ts';
import { createEnvelope, type Envelope } from '../../../core/kernel/envelope.ts';
import { NETWORK, type Peer } from '../../../core/kernel/peers.ts';
import type { Driver } from '../../node/driver.ts';

/** The time to store the record after the parts' deadline. The core then cancels it, and this side waits as long again. */
const STORE_MS = 5_000;
/** Above the `originBoot` of any signed request, so that a member cannot add a request of their own to a batch. */
const FIRST_NUMBER = 2 ** 28;

export interface BatchBill {
  readonly origin: Peer;
  /** The batch's number. Each part must have it as its `originBoot`. */
  readonly originBoot: number;
  readonly deadlineMs: number;
}

export class BatchBills {
  /** True once the node waits for its open batches before a stop. No further batch may begin. */
  isStopping = false;
  private readonly driver: Driver;
  /** The open batches by number, each with the function that ends its wait for a receipt. */
  private readonly open = new Map<number, (isStored: boolean) => void>();

  constructor(driver: Driver) {
    this.driver = driver;
  }

  get openCount(): number {
    return this.open.size;
  }

  /** Opens a batch, which the caller must `close`. Returns null if the core's inbox is full. */
  begin(origin: Peer, leftMs: number): BatchBill | null {
    let originBoot: number;
    do originBoot = randomInt(FIRST_NUMBER, 2 * FIRST_NUMBER);
    while (this.open.has(originBoot));
    const bill = { origin, originBoot, deadlineMs: performance.now() + leftMs + STORE_MS };
    if (!this.send(bill, BATCH_OPEN)) return null;
    this.open.set(originBoot, () => undefined);
    return bill;
  }

  /** Bills the parts. Resolves to true if the batch may be delivered, and to false if it has not been billed. */
  charge(bill: BatchBill): Promise<boolean> {
    if (isBatchFree(this.driver.node, bill)) return Promise.resolve(true);
    if (!this.send(bill, BATCH_CHARGE)) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (isStored: boolean): void => {
        clearTimeout(timer);
        resolve(isStored);
      };
      const timer = setTimeout(() => end(false), bill.deadlineMs + STORE_MS - performance.now());
      this.open.set(bill.originBoot, end);
    });
  }

  close(bill: BatchBill): void {
    this.open.get(bill.originBoot)?.(false);
    this.open.delete(bill.originBoot);
    this.send(bill, BATCH_CLOSE);
  }

  /** Returns true if the envelope was a batch's receipt. */
  hear({ kind, originBoot, n }: Envelope): boolean {
    const end = kind === RECEIPT && n === 0 ? this.open.get(originBoot) : undefined;
    end?.(true);
    return end !== undefined;
  }

  /** Ends every wait, because the node has stopped. */
  stop(): void {
    for (const end of this.open.values()) end(false);
  }

  private send({ origin, originBoot, deadlineMs }: BatchBill, action: number): boolean {
    const header = { from: NETWORK, origin, originBoot, n: 0, to: this.driver.node.self };
    const timeLeftUs = Math.max(0, Math.ceil((deadlineMs - performance.now()) * 1_000));
    return this.driver.deliverOwn(createEnvelope(header, BATCH, { action, timeLeftUs })) === null;
  }
}
