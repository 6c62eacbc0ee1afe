import type { Peer } from '../../kernel/peers.ts';
import { addCost, isExact, roundUp } from '../ledger/amounts.ts';
import { dayOf, monthOf, startOfMonth, type Billing } from './calendar.ts';
import { PURPOSES, type Tariff, type UsageRecord } from '../ledger/documents.ts';
import { isAccountClosure, subscriptionAt, tokensOf, type Records } from '../ledger/records.ts';
import { addTokens, createMeter, totalOf, type BillTotal, type Meter } from './meter.ts';
import { findTariff } from '../ledger/tariffs.ts';

/** The charge for one usage record. Storage records have no tokens. */
export interface BillLine {
  readonly use: UsageRecord;
  /** Tokens covered by the lifeline, or used without a tariff or subscription. A record with 0 tokens uses no lifeline. */
  readonly freeTokens: number;
  readonly prepaidTokens: number;
  readonly meteredTokens: number;
  readonly micros: number;
}

/** A subscriber's monthly bill (R2-8). It is a pure function of the records, so anyone can verify it. */
export interface Bill extends BillTotal {
  readonly subscriber: Peer;
  readonly month: number;
  /** The tariff when the subscriber's month began, or null if the subscriber had no account. */
  readonly tariff: Tariff | null;
  readonly fixedMicros: number;
  /** Sorted by date, then id. */
  readonly lines: readonly BillLine[];
}

export type BillSummary = Omit<Bill, 'lines'>;

/** Returns the bill for one month, or null if a sum exceeds the safe integer range. */
export function billOf(records: Records, billing: Billing, subscriber: Peer, month: number): Bill | null {
  const all = records.uses.get(subscriber) ?? [];
  const uses = all.filter(({ wallUs }) => monthOf(billing, wallUs) === month);
  return chargeMonth(records, billing, subscriber, month, uses);
}

/** Like `billOf`, but takes the month's usage records as an argument. */
function chargeMonth(
  records: Records,
  billing: Billing,
  subscriber: Peer,
  month: number,
  uses: readonly UsageRecord[],
): Bill | null {
  const tariff = findFirstTariff(records, billing, subscriber, month);
  const fixedMicros = tariff?.fixedMicros ?? 0;
  const meter = createMeter();
  const lines = uses.map(createLinePricer(records, billing, subscriber, meter));
  const { micros, roundingMicros } = totalOf(meter, fixedMicros);
  const tokens = uses.reduce((sum, use) => sum + tokensOf(use), 0);
  if (!isExact(micros) || !isExact(tokens)) return null;
  return { subscriber, month, tariff, fixedMicros, lines, micros, roundingMicros };
}

/** Returns a function that prices one month's usage records, which it must get in order, and adds them to the meter. */
export function createLinePricer(
  records: Records,
  billing: Billing,
  subscriber: Peer,
  meter: Meter,
): (use: UsageRecord) => BillLine {
  let day = -1;
  let lifelines = 0;
  return (use) => {
    const tokens = tokensOf(use);
    const current = findTariff(records.tariffs, use.wallUs);
    const subscription = subscriptionAt(records, subscriber, use.wallUs);
    const free = { use, freeTokens: tokens, prepaidTokens: 0, meteredTokens: 0, micros: 0 };
    if (current === null || subscription === null) return free;
    const before = roundUp(meter.cost);
    if (use.mibHours !== null) {
      meter.cost = addCost(meter.cost, use.mibHours, current.storageMicros ?? 0);
      return { ...free, micros: roundUp(meter.cost) - before };
    }
    if (tokens === 0) return free;
    if (day !== dayOf(billing, use.wallUs)) {
      day = dayOf(billing, use.wallUs);
      lifelines = 0;
    }
    if (lifelines < current.lifelineRequests) {
      lifelines++;
      return free;
    }
    const prepaidBefore = meter.prepaidTokens;
    addTokens(meter, current, subscription.prepaidTokens, tokens);
    const prepaidTokens = meter.prepaidTokens - prepaidBefore;
    const meteredTokens = tokens - prepaidTokens;
    return { use, freeTokens: 0, prepaidTokens, meteredTokens, micros: roundUp(meter.cost) - before };
  };
}

/** Returns the tariff that sets the month's fixed charge. The charge is not prorated. */
export function findFirstTariff(
  { tariffs, subscriptions }: Records,
  billing: Billing,
  subscriber: Peer,
  month: number,
  beforeUs = Infinity,
): Tariff | null {
  const startUs = startOfMonth(billing, month);
  const endUs = Math.min(beforeUs, startOfMonth(billing, month + 1));
  const all = subscriptions.get(subscriber) ?? [];
  for (const [i, { fromWallUs, untilWallUs }] of all.entries()) {
    const firstUs = Math.max(startUs, fromWallUs, tariffs[0]?.fromWallUs ?? endUs);
    const lastUs = Math.min(endUs, untilWallUs, all[i + 1]?.fromWallUs ?? endUs);
    if (firstUs < lastUs && !isAccountClosure(all[i])) return findTariff(tariffs, firstUs);
  }
  return null;
}

/** Returns true if a bill's fixed charge had arisen by a date. It arises no earlier than the account and the first tariff. */
export function hasArisen(records: Records, billing: Billing, bill: BillSummary, wallUs: number): boolean {
  return findFirstTariff(records, billing, bill.subscriber, bill.month, wallUs + 1) !== null;
}

/** Lists the months for which a subscriber has a bill, up to a date. */
export function billedMonthsOf(
  records: Records,
  billing: Billing,
  subscriber: Peer,
  untilWallUs: number,
): number[] {
  const subscriptions = records.subscriptions.get(subscriber) ?? [];
  if (subscriptions.length === 0 || records.tariffs.length === 0) return [];
  const first = monthOf(billing, Math.max(subscriptions[0].fromWallUs, records.tariffs[0].fromWallUs));
  const last = monthOf(billing, Math.min(untilWallUs, subscriptions.at(-1)!.untilWallUs - 1));
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** Returns all of a subscriber's bills up to a date, including the unfinished month. Null on overflow. */
export function billsOf(
  records: Records,
  billing: Billing,
  subscriber: Peer,
  untilWallUs: number,
): Bill[] | null {
  const byMonth = new Map<number, UsageRecord[]>();
  for (const use of records.uses.get(subscriber) ?? []) {
    const month = monthOf(billing, use.wallUs);
    const others = byMonth.get(month);
    if (others === undefined) byMonth.set(month, [use]);
    else others.push(use);
  }
  const bills: Bill[] = [];
  for (const month of billedMonthsOf(records, billing, subscriber, untilWallUs)) {
    const bill = chargeMonth(records, billing, subscriber, month, byMonth.get(month) ?? []);
    if (bill === null) return null;
    bills.push(bill);
  }
  return bills;
}

/** Returns payments plus rebates minus charges and refunds (R2-8), or null on overflow. Credits count up to `paidUntilWallUs`. */
export function balanceOf(
  records: Records,
  billing: Billing,
  subscriber: Peer,
  untilWallUs: number,
  paidUntilWallUs = untilWallUs,
): number | null {
  return balanceAfter(
    billsOf(records, billing, subscriber, untilWallUs),
    records,
    subscriber,
    paidUntilWallUs,
  );
}

/** Like `balanceOf`, for bills that have already been computed. */
export function balanceAfter(
  bills: readonly BillTotal[] | null,
  records: Records,
  subscriber: Peer,
  paidUntilWallUs: number,
): number | null {
  if (bills === null) return null;
  const rebates = records.spendings.filter(({ purpose }) => PURPOSES[purpose] === 'rebate');
  const credits = [...records.payments, ...rebates].filter(
    (one) => one.subscriber === subscriber && one.wallUs <= paidUntilWallUs,
  );
  const refunds = (records.refunds ?? []).filter(({ wallUs }) => wallUs <= paidUntilWallUs);
  const paid = sumOf(credits) + sumOf(refunds.filter(({ to }) => to === subscriber));
  const charged = sumOf(bills) + sumOf(refunds.filter(({ from }) => from === subscriber));
  return isExact(paid) && isExact(charged) ? closingBalance(0, paid, charged) : null;
}

function sumOf(amounts: readonly { readonly micros: number }[]): number {
  return amounts.reduce((sum, { micros }) => sum + micros, 0);
}

/** Returns an account's balance at the end of a period. It is negative if the subscriber owes money. */
export function closingBalance(openingMicros: number, creditedMicros: number, chargedMicros: number): number {
  return openingMicros + creditedMicros - chargedMicros;
}
