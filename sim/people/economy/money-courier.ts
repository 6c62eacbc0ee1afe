import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import type { LedgerSubmitted } from '../../../core/economy/ledger.ts';
import { MAX_PER_MESSAGE } from '../../../core/economy/ledger/state.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { explain } from '../../../core/wording/reason.ts';

/** Delay before trying another node after a timeout or rejection. */
const FAILOVER_US = 5 * SECOND_US;
/** A document counts as invalid only after this many rejections, since one node may lack a prerequisite or disk space. */
const MAX_REFUSALS = 4;

interface Delivery {
  readonly document: LedgerDocument;
  dueUs: number;
  refusals: number;
}

export interface RefusedMoney {
  readonly atUs: number;
  readonly document: LedgerDocument;
  readonly fault: string;
}

/** Submits billing documents in batches, failing over between nodes until each document is stored. */
export class MoneyCourier {
  readonly refused: RefusedMoney[] = [];
  /** Index of the current node. */
  place = 0;
  private readonly deliveries = new Set<Delivery>();
  /** The batch that awaits a reply. */
  private submitted: Delivery[] = [];
  private deliveredUs = 0;

  bring(document: LedgerDocument, dueUs: number): void {
    this.deliveries.add({ document, dueUs, refusals: 0 });
  }

  /** Returns the time at which `speak` should be called next. */
  nextUs(nowUs: number): number {
    if (this.submitted.length > 0) return this.deliveredUs + FAILOVER_US;
    let nextUs = Infinity;
    for (const { dueUs } of this.deliveries) {
      if (dueUs <= nowUs) return nowUs;
      nextUs = Math.min(nextUs, dueUs);
    }
    return nextUs;
  }

  speak(nowUs: number): readonly LedgerDocument[] {
    if (this.submitted.length > 0) this.place++;
    this.submitted = [];
    for (const delivery of this.deliveries)
      if (delivery.dueUs <= nowUs && this.submitted.length < MAX_PER_MESSAGE) this.submitted.push(delivery);
    this.deliveredUs = nowUs;
    return this.submitted.map(({ document }) => document);
  }

  /** Handles the reply to the last batch, and returns the accepted documents. */
  hear({ faults: errors }: LedgerSubmitted, nowUs: number): LedgerDocument[] {
    const { submitted } = this;
    this.submitted = [];
    if (errors.some((error) => error !== '')) this.place++;
    return submitted.flatMap((delivery, i) => {
      if (errors[i] !== '') this.refuse(delivery, explain(errors[i]), nowUs);
      else if (this.deliveries.delete(delivery)) return [delivery.document];
      return [];
    });
  }

  private refuse(delivery: Delivery, error: string, atUs: number): void {
    delivery.dueUs = atUs + FAILOVER_US;
    if (++delivery.refusals < MAX_REFUSALS) return;
    this.deliveries.delete(delivery);
    this.refused.push({ atUs, document: delivery.document, fault: error });
  }
}
