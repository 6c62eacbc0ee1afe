/** Tariffs, accounts and bills, as --json prints them. */
import { type Bill } from '../../core/economy/billing/bill.ts';
import { tokensOf } from '../../core/economy/ledger/records.ts';
import { type BillingInfo, currencyOf } from '../../live/client/ledger-client.ts';
import { type CheckedBill } from '../../live/client/bill-check.ts';
import { isoTime } from '../terminal/json.ts';
import { fieldsOf } from '../../live/base/json-shape.ts';

/** Returns the tariff in force, followed by those that start later. */
export function tariffsToJson({ tariffs, wallUs }: BillingInfo): object[] {
  const now = tariffs.findLastIndex(({ fromWallUs }) => fromWallUs <= wallUs);
  return tariffs.slice(Math.max(0, now)).map(({ name, tariff, fromWallUs }) => {
    const { currency, fixedMicros, lifelineRequests, blocks, storageMicros, renewalPpm, jobsPpm, levyPpm } =
      tariff;
    return {
      id: name,
      from: isoTime(fromWallUs),
      currency,
      fixedMicros,
      lifelineRequests,
      blocks,
      storageMicros,
      renewalPpm,
      jobsPpm,
      levyPpm,
    };
  });
}

export function billToJson(
  { fixedMicros, micros, lines }: Bill,
  { reported, differences }: CheckedBill,
): object {
  return {
    fixedMicros,
    totalMicros: micros,
    billedMicros: reported?.micros ?? null,
    lines: lines.map(({ use, ...charge }) => ({
      id: use.id,
      time: isoTime(use.wallUs),
      tokens: tokensOf(use),
      mibHours: use.mibHours,
      ...charge,
    })),
    differences: differences.map((one) => ({
      time: isoTime(one.wallUs),
      kind: one.what,
      recomputed: one.own,
      billed: one.reported,
    })),
  };
}

/** `answer` is the response of `/v1/account`. */
export function accountToJson(id: string, answer: Record<string, unknown>, money: BillingInfo): object {
  const { balanceMicros, isInArrears, lifelinesLeft, nextDayWallUs, subscription } = answer;
  return {
    cluster: money.cluster,
    account: id,
    asOf: isoTime(money.wallUs),
    currency: currencyOf(money),
    incomplete: money.incomplete,
    isOpen: subscription !== null,
    isOverdue: isInArrears === true,
    balanceMicros,
    lifelinesLeft,
    lifelinesReset: isoTime(Number(nextDayWallUs)),
    prepaidTokens: subscription === null ? 0 : fieldsOf(subscription, 'answer')['prepaidTokens'],
    tariffs: tariffsToJson(money),
  };
}
