import { NO_COST, roundUp, type Cost } from '../ledger/amounts.ts';
import { chargeTokens, type TariffTerms } from '../ledger/tariffs.ts';

/**
 * One subscriber's running totals for a month, without the free lifeline requests. Under one tariff, the result does not
 * depend on how the tokens are split into calls, so a month can be charged request by request or as a single total.
 */
export interface Meter {
  prepaidTokens: number;
  meteredTokens: number;
  cost: Cost;
}

export function createMeter(): Meter {
  return { prepaidTokens: 0, meteredTokens: 0, cost: NO_COST };
}

/** Adds tokens to the month (R2-8). They use up the prepaid `allowance` first, and the rest is priced by block. */
export function addTokens(meter: Meter, tariff: TariffTerms, allowance: number, tokens: number): void {
  const prepaidTokens = Math.min(tokens, Math.max(0, allowance - meter.prepaidTokens));
  const meteredTokens = tokens - prepaidTokens;
  meter.cost = chargeTokens(meter.cost, tariff, meter.meteredTokens, meteredTokens);
  meter.prepaidTokens += prepaidTokens;
  meter.meteredTokens += meteredTokens;
}

export interface BillTotal {
  readonly micros: number;
  /** The part of the total that results from rounding up (R2-6). */
  readonly roundingMicros: number;
}

export function totalOf({ cost }: Meter, fixedMicros: number): BillTotal {
  return { micros: fixedMicros + roundUp(cost), roundingMicros: roundUp(cost) - cost.micros };
}
