/**
 * Computes the totals of bills without reading every usage record (R2-11). The results equal those of `billsOf`.
 *
 * While the day, the tariff and the subscription stay the same, the charge depends only on the sum of the tokens and on
 * the first few records, which are the free lifeline requests. Each month's result is cached with a checksum of its
 * inputs, so a late record or a changed ledger recomputes that month.
 */
import { Digest } from '../../kernel/digest.ts';
import { billedMonthsOf, findFirstTariff, hasArisen, type BillSummary } from '../billing/bill.ts';
import { dayOf, startOfDay, startOfMonth, type Billing } from '../billing/calendar.ts';
import { addTokens, createMeter, totalOf, type Meter } from '../billing/meter.ts';
import { addCost, isExact } from '../ledger/amounts.ts';
import { subscriptionAt, tokensOf, type Records } from '../ledger/records.ts';
import { findTariff } from '../ledger/tariffs.ts';
import type { History } from './history.ts';
import { keyRangeBetween, END_US } from './tables.ts';

/** Returns the bills up to the month of `untilWallUs`, for the usage before `usedBeforeUs`. Null on overflow. */
export function summariseBills(
  history: History,
  records: Records,
  billing: Billing,
  untilWallUs: number,
  usedBeforeUs = END_US,
): BillSummary[] | null {
  const months = billedMonthsOf(records, billing, history.subscriber, untilWallUs);
  const bills = months.map((month) => summariseBill(history, records, billing, month, usedBeforeUs));
  return bills.every((bill) => bill !== null) ? bills : null;
}

/** Returns the bills as they stood at `wallUs`, without later usage or fees. Null on overflow. */
export function summariseBillsAsOf(
  history: History,
  records: Records,
  billing: Billing,
  wallUs: number,
): BillSummary[] | null {
  const all = summariseBills(history, records, billing, wallUs, wallUs + 1);
  return all?.filter((bill) => hasArisen(records, billing, bill, wallUs)) ?? null;
}

/** Returns one month's bill of a subscriber who has had a subscription. Null on overflow. */
export function summariseBill(
  history: History,
  records: Records,
  billing: Billing,
  month: number,
  usedBeforeUs = END_US,
): BillSummary | null {
  const { subscriber } = history;
  const fromUs = startOfMonth(billing, month);
  const monthEndUs = startOfMonth(billing, month + 1);
  const endUs = Math.min(monthEndUs, usedBeforeUs);
  const tariff = findFirstTariff(records, billing, subscriber, month);
  const fixedMicros = tariff?.fixedMicros ?? 0;
  const totals = history.totals(fromUs, endUs);
  const compute = (): string => {
    const { micros, roundingMicros } = totalOf(meterUsage(history, records, billing, fromUs, endUs), 0);
    return `${micros} ${roundingMicros}`;
  };
  const inputs = `${totals.toString()} ${hashTerms(history, records, billing, endUs)}`;
  const isCached = endUs === monthEndUs && totals.records > 0;
  const result = isCached ? history.cached(month, inputs, compute) : compute();
  const [usedMicros, roundingMicros] = result.split(' ').map(Number);
  const micros = fixedMicros + usedMicros;
  if (!isExact(micros) || !isExact(totals.tokens)) return null;
  return { subscriber, month, tariff, fixedMicros, micros, roundingMicros };
}

/** Hashes everything that affects the price of the usage before `endUs`. */
function hashTerms({ subscriber }: History, records: Records, billing: Billing, endUs: number): string {
  const digest = new Digest().integer(billing.billingDayUs);
  for (const { name, fromWallUs } of records.tariffs)
    if (fromWallUs < endUs) digest.text(name).integer(fromWallUs);
  for (const { fromWallUs, untilWallUs, prepaidTokens } of records.subscriptions.get(subscriber)!)
    if (fromWallUs < endUs) digest.integer(fromWallUs).integer(untilWallUs).integer(prepaidTokens);
  return digest.hex();
}

/** Returns a month's meter at `endUs`, given the month's start. */
export function meterUsage(
  history: History,
  records: Records,
  billing: Billing,
  startUs: number,
  endUs: number,
): Meter {
  const { subscriber } = history;
  const changesUs = [
    ...records.tariffs.map(({ fromWallUs }) => fromWallUs),
    ...records.subscriptions.get(subscriber)!.flatMap((one) => [one.fromWallUs, one.untilWallUs]),
  ];
  const meter = createMeter();
  let day = -1;
  let lifelines = 0;
  for (let nextUs = startUs; nextUs < endUs;) {
    const fromUs = nextUs;
    if (day !== dayOf(billing, fromUs)) {
      day = dayOf(billing, fromUs);
      lifelines = 0;
    }
    nextUs = Math.min(endUs, startOfDay(billing, day + 1), ...changesUs.filter((atUs) => atUs > fromUs));
    const totals = history.totals(fromUs, nextUs);
    if (totals.records === 0) {
      nextUs = Math.max(nextUs, startOfDay(billing, dayOf(billing, history.nextDate(nextUs))));
      continue;
    }
    const tariff = findTariff(records.tariffs, fromUs);
    const subscription = subscriptionAt(records, subscriber, fromUs);
    if (tariff === null || subscription === null) continue;
    meter.cost = addCost(meter.cost, totals.mibHours, tariff.storageMicros ?? 0);
    const free = Math.min(totals.answers, Math.max(0, tariff.lifelineRequests - lifelines));
    lifelines += free;
    if (free === totals.answers) continue;
    const tokens = totals.tokens - sumFirstAnswers(history, fromUs, nextUs, free);
    addTokens(meter, tariff, subscription.prepaidTokens, tokens);
  }
  return meter;
}

/** Returns the tokens of the first `count` answers in a period. */
function sumFirstAnswers(history: History, fromUs: number, endUs: number, count: number): number {
  let tokens = 0;
  let left = count;
  for (const use of count === 0 ? [] : history.walk(keyRangeBetween(fromUs, endUs, count))) {
    if (use.mibHours !== null || tokensOf(use) === 0) continue;
    tokens += tokensOf(use);
    if (--left === 0) break;
  }
  return tokens;
}
