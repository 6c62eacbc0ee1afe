import { NO_COST, roundUp, type Cost } from '../../core/economy/billing/amounts.ts';
import { dayOf, monthOf, type Billing } from '../../core/economy/billing/calendar.ts';
import type { Tariff } from '../../core/economy/ledger/documents.ts';
import { chargeTokens } from '../../core/economy/billing/tariffs.ts';
import type { Peer } from '../../core/kernel/peers.ts';

export type Habit = 'in time' | 'late' | 'never';

/** Somebody with an account: what it can spend, and what it has used, as far as it has counted along. */
export class Payer {
  readonly user: Peer;
  readonly incomeMicros: number;
  /** What it spends on answers a month, at most. */
  readonly budgetMicros: number;
  readonly habit: Habit;
  private readonly prepaidTokens: number;
  private day = 0;
  private freeRequests = 0;
  private month = 0;
  private prepaid = 0;
  private metered = 0;
  private cost: Cost = NO_COST;

  constructor(who: Pick<Payer, 'user' | 'incomeMicros' | 'budgetMicros' | 'habit'>, prepaidTokens: number) {
    this.user = who.user;
    this.incomeMicros = who.incomeMicros;
    this.budgetMicros = who.budgetMicros;
    this.habit = who.habit;
    this.prepaidTokens = prepaidTokens;
  }

  /** What so many tokens more would cost now. */
  priceOf(tokens: number, tariff: Tariff, billing: Billing, wallUs: number): number {
    this.turnPages(billing, wallUs);
    if (this.freeRequests < tariff.lifelineRequests) return 0;
    const metered = Math.max(0, this.prepaid + tokens - this.prepaidTokens);
    return roundUp(chargeTokens(this.cost, tariff, this.metered, metered)) - roundUp(this.cost);
  }

  /** Whether it can spend that besides the fixed charge, and what it has used in the month. */
  canSpend(micros: number, { fixedMicros }: Tariff): boolean {
    return fixedMicros + roundUp(this.cost) + micros <= this.budgetMicros;
  }

  /** Notes an answer. */
  note(tokens: number, tariff: Tariff, billing: Billing, wallUs: number): void {
    this.turnPages(billing, wallUs);
    if (this.freeRequests < tariff.lifelineRequests) {
      this.freeRequests++;
      return;
    }
    const prepaid = Math.min(tokens, this.prepaidTokens - this.prepaid);
    this.cost = chargeTokens(this.cost, tariff, this.metered, tokens - prepaid);
    this.prepaid += prepaid;
    this.metered += tokens - prepaid;
  }

  private turnPages(billing: Billing, wallUs: number): void {
    const [day, month] = [dayOf(billing, wallUs), monthOf(billing, wallUs)];
    if (day > this.day) [this.day, this.freeRequests] = [day, 0];
    if (month <= this.month) return;
    this.month = month;
    [this.prepaid, this.metered, this.cost] = [0, 0, NO_COST];
  }
}
