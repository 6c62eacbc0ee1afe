import { roundUp } from '../../../core/economy/ledger/amounts.ts';
import { dayOf, monthOf, type Billing } from '../../../core/economy/billing/calendar.ts';
import type { Tariff } from '../../../core/economy/ledger/documents.ts';
import { addTokens, createMeter, totalOf } from '../../../core/economy/billing/meter.ts';
import type { Peer } from '../../../core/kernel/peers.ts';

export type PaymentBehaviour = 'in time' | 'late' | 'never';

/** A subscriber's budget, and their own running estimate of their usage. */
export class Payer {
  readonly user: Peer;
  readonly incomeMicros: number;
  /** Maximum spending per month. */
  readonly budgetMicros: number;
  readonly habit: PaymentBehaviour;
  private readonly prepaidTokens: number;
  private day = 0;
  private freeRequests = 0;
  private month = 0;
  private meter = createMeter();

  constructor(who: Pick<Payer, 'user' | 'incomeMicros' | 'budgetMicros' | 'habit'>, prepaidTokens: number) {
    this.user = who.user;
    this.incomeMicros = who.incomeMicros;
    this.budgetMicros = who.budgetMicros;
    this.habit = who.habit;
    this.prepaidTokens = prepaidTokens;
  }

  priceOf(tokens: number, tariff: Tariff, billing: Billing, wallUs: number): number {
    this.rollOver(billing, wallUs);
    if (this.freeRequests < tariff.lifelineRequests) return 0;
    const after = { ...this.meter };
    addTokens(after, tariff, this.prepaidTokens, tokens);
    return roundUp(after.cost) - roundUp(this.meter.cost);
  }

  /** Returns true if the budget covers `micros` on top of the fixed fee and this month's usage. */
  canSpend(micros: number, { fixedMicros }: Tariff): boolean {
    return totalOf(this.meter, fixedMicros).micros + micros <= this.budgetMicros;
  }

  note(tokens: number, tariff: Tariff, billing: Billing, wallUs: number): void {
    this.rollOver(billing, wallUs);
    if (this.freeRequests < tariff.lifelineRequests) {
      this.freeRequests++;
      return;
    }
    addTokens(this.meter, tariff, this.prepaidTokens, tokens);
  }

  private rollOver(billing: Billing, wallUs: number): void {
    const day = dayOf(billing, wallUs);
    const month = monthOf(billing, wallUs);
    if (day > this.day) {
      this.day = day;
      this.freeRequests = 0;
    }
    if (month <= this.month) return;
    this.month = month;
    this.meter = createMeter();
  }
}
