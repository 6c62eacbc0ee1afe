import { addTokens, createMeter, totalOf } from '../../core/economy/billing/meter.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import type { ResolvedBills } from '../scenario/economy/resolved-economy.ts';
import type { World } from '../world/world.ts';

const DAY_US = 24 * HOUR_US;
const MONTH_US = 30 * DAY_US;

/** Returns the bill in micros of an account that has an equal share of the run's answers, at that rate for a month. */
export function projectBill(
  { scenario, users, nowUs }: World,
  { tariff, accounts, prepaidTokens }: ResolvedBills,
): number {
  const { all, tokens, firstAskedUs, lastAskedUs } = users.totals;
  const answers = all.counts['OK'] ?? 0;
  if (answers === 0) return tariff.fixedMicros;
  // Between the first and the last of n requests, there are only n - 1 gaps.
  const loadUs = ((lastAskedUs - firstAskedUs) * all.ended) / (all.ended - 1) || nowUs;
  const { billingDayUs, billingMonthUs } = scenario.parameters;
  const paidPerUs = answers / accounts / loadUs - tariff.lifelineRequests / (billingDayUs || DAY_US);
  const paid = Math.max(0, paidPerUs) * (billingMonthUs || MONTH_US);
  const meter = createMeter();
  addTokens(meter, tariff, prepaidTokens, Math.round((paid * tokens) / answers));
  return totalOf(meter, tariff.fixedMicros).micros;
}
