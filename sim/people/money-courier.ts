import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import type { Taken } from '../../core/economy/ledger/ledger.ts';
import { MAX_TOLD } from '../../core/economy/ledger/state.ts';
import { SECOND_US } from '../../core/kernel/time.ts';

/** Who has heard nothing for so long, or was refused, turns to another node. */
const PATIENCE_US = 5 * SECOND_US;
/** A node may lack what a document follows, or room on its disk; if so many refuse it, it is wrong. */
const MOST_REFUSALS = 4;

interface Delivery {
  readonly document: LedgerDocument;
  dueUs: number;
  refusals: number;
}

/** What no node takes, and why. */
export interface RefusedMoney {
  readonly atUs: number;
  readonly document: LedgerDocument;
  readonly fault: string;
}

/** How documents about money come to a cluster: some at a time, to one node after the other, until each is on a disk. */
export class MoneyCourier {
  readonly refused: RefusedMoney[] = [];
  /** Which node is asked, counted from the first. */
  place = 0;
  private readonly deliveries = new Set<Delivery>();
  /** Those that a node has been told of, and has yet to answer. */
  private told: Delivery[] = [];
  private toldUs = 0;

  bring(document: LedgerDocument, dueUs: number): void {
    this.deliveries.add({ document, dueUs, refusals: 0 });
  }

  /** When there is something to say next. */
  nextUs(nowUs: number): number {
    if (this.told.length > 0) return this.toldUs + PATIENCE_US;
    let nextUs = Infinity;
    for (const { dueUs } of this.deliveries) {
      if (dueUs <= nowUs) return nowUs;
      nextUs = Math.min(nextUs, dueUs);
    }
    return nextUs;
  }

  /** What to bring now. */
  speak(nowUs: number): readonly LedgerDocument[] {
    if (this.told.length > 0) this.place++;
    this.told = [];
    for (const delivery of this.deliveries)
      if (delivery.dueUs <= nowUs && this.told.length < MAX_TOLD) this.told.push(delivery);
    this.toldUs = nowUs;
    return this.told.map(({ document }) => document);
  }

  /** A node has answered to what it was told last. Returns what it has taken. */
  hear({ faults }: Taken, nowUs: number): LedgerDocument[] {
    const { told } = this;
    this.told = [];
    if (faults.some((fault) => fault !== '')) this.place++;
    return told.flatMap((delivery, i) => {
      if (faults[i] !== '') this.refuse(delivery, faults[i], nowUs);
      else if (this.deliveries.delete(delivery)) return [delivery.document];
      return [];
    });
  }

  private refuse(delivery: Delivery, fault: string, atUs: number): void {
    delivery.dueUs = atUs + PATIENCE_US;
    if (++delivery.refusals < MOST_REFUSALS) return;
    this.deliveries.delete(delivery);
    this.refused.push({ atUs, document: delivery.document, fault });
  }
}
