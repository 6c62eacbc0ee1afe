/** Reads each account's use in one billing month, as totals that do not name the account. */
import { billedMonthsOf, type Bill, type BillLine } from '../../core/economy/billing/bill.ts';
import { useShape, type UsageRecord } from '../../core/economy/ledger/documents.ts';
import { isAccountClosure, tokensOf } from '../../core/economy/ledger/records.ts';
import { startOfMonth } from '../../core/economy/billing/calendar.ts';
import { findTariff } from '../../core/economy/ledger/tariffs.ts';
import type { LiveIds } from '../base/identity.ts';
import { fromJson, JsonError } from '../base/json-shape.ts';
import { formatMonth } from '../base/months.ts';
import type { AccountClient } from './account-client.ts';
import { checkBill, isStorageUse, readReportedAccount, type ReportedAccount } from './bill-check.ts';
import type { LedgerReport } from './ledger-client.ts';

/** The totals from which the month's tariff gives an account's charge for requests. */
interface AccountUse {
  readonly requests: number;
  readonly contextTokens: number;
  readonly generatedTokens: number;
  /** The part of the above that the daily lifeline made free. */
  readonly lifelineRequests: number;
  readonly lifelineTokens: number;
  readonly prepaidTokens: number;
}

export interface MonthlyUse {
  readonly month: number;
  /** One entry for each account with a bill, sorted by its figures, so that the order says nothing about the account. */
  readonly accounts: readonly AccountUse[];
  /** The sums of all bills. */
  readonly fixedMicros: number;
  readonly requestMicros: number;
  readonly storageMicros: number;
  /** Why usage records may be missing, or null. */
  readonly incomplete: string | null;
}

/** Rejects with GatewayRefused if no gateway returns one of the bills. Only an operator may read them. */
export async function readMonthlyUse(
  client: AccountClient,
  ids: LiveIds,
  ledger: LedgerReport,
  month: number,
): Promise<MonthlyUse> {
  const { billing, wallUs, silent } = ledger;
  const records = ledger.records!;
  const accounts: AccountUse[] = [];
  const sums = { fixedMicros: 0, requestMicros: 0, storageMicros: 0 };
  let incomplete = silent.length > 0 ? `${silent.join(', ')} did not answer` : ledger.incomplete;
  for (const subscriber of records.subscriptions.keys()) {
    if (!billedMonthsOf(records, billing, subscriber, wallUs).includes(month)) continue;
    const path = `/v1/bill?month=${formatMonth(billing, month)}&subscriber=${ids.idOf(subscriber)}`;
    const account = readUnverified(await client.readAccount(path), ids);
    incomplete ??= account.incomplete;
    const bill = checkBill(ids, account, account.tariffs, account.receipts, month).own;
    if (bill === null) throw new RangeError('a bill is too large to compute exactly');
    // The account was closed for the whole month, and reopened later.
    if (bill.tariff === null) continue;
    const storageMicros = sum(bill.lines, (line) => (isStorageUse(line.use) ? line.micros : 0));
    sums.fixedMicros += bill.fixedMicros;
    sums.storageMicros += storageMicros;
    sums.requestMicros += bill.micros - bill.fixedMicros - storageMicros;
    accounts.push(summariseUse(account, bill));
  }
  return { month, accounts: accounts.sort(compareUse), ...sums, incomplete };
}

/** Skips the receipts' signatures. The gateway's bill does not depend on them, and a month may have millions. */
function readUnverified(json: Record<string, unknown>, ids: LiveIds): ReportedAccount {
  const { receipts } = json;
  if (!Array.isArray(receipts)) throw new JsonError('answer: the list "receipts" is missing');
  return {
    ...readReportedAccount({ ...json, receipts: [] }, ids, 'answer'),
    receipts: receipts.map((one) => fromJson(useShape, one, ids, 'answer: receipts') as UsageRecord),
  };
}

function summariseUse({ tariffs, subscriptions, billing }: ReportedAccount, bill: Bill): AccountUse {
  // Requests before the first tariff were free, but not through the lifeline.
  const lines = bill.lines.filter(({ use }) => tokensOf(use) > 0 && findTariff(tariffs, use.wallUs) !== null);
  const free = lines.filter(({ freeTokens }) => freeTokens > 0);
  const usedPrepaid = sum(lines, (line) => line.prepaidTokens);
  const endUs = startOfMonth(billing, bill.month + 1);
  const terms = subscriptions
    .filter((one) => one.fromWallUs < endUs && !isAccountClosure(one))
    .sort((left, right) => left.fromWallUs - right.fromWallUs);
  const isUsedUp = lines.some(({ meteredTokens }) => meteredTokens > 0);
  return {
    requests: lines.length,
    contextTokens: sum(lines, ({ use }) => use.contextTokens),
    generatedTokens: sum(lines, ({ use }) => use.generatedTokens),
    lifelineRequests: free.length,
    lifelineTokens: sum(free, ({ freeTokens }) => freeTokens),
    // If the allowance changed within the month, this is the one that reproduces the bill.
    prepaidTokens: isUsedUp ? usedPrepaid : Math.max(usedPrepaid, terms.at(-1)?.prepaidTokens ?? 0),
  };
}

function sum(lines: readonly BillLine[], valueOf: (line: BillLine) => number): number {
  return lines.reduce((total, line) => total + valueOf(line), 0);
}

function compareUse(left: AccountUse, right: AccountUse): number {
  const keys = Object.keys(left) as (keyof AccountUse)[];
  const key = keys.find((one) => left[one] !== right[one]);
  return key === undefined ? 0 : left[key] - right[key];
}
