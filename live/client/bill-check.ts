/** Recomputes a bill from receipts and tariffs, and compares it with the cluster's bill (R2-8). */
import { billOf, type Bill } from '../../core/economy/billing/bill.ts';
import {
  paymentShape,
  spendingShape,
  subscriptionShape,
  type Payment,
  type Spending,
  type Subscription,
  type UsageRecord,
} from '../../core/economy/ledger/documents.ts';
import { collectRecords, tokensOf, type Records } from '../../core/economy/ledger/records.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import type { LiveIds } from '../base/identity.ts';
import { fieldsOf, fromJson, JsonError } from '../base/json-shape.ts';
import { readReceipt } from './receipts.ts';
import { readBillingInfo, type BillingInfo } from './ledger-client.ts';

/** The cluster's charge for one usage record. */
interface ReportedLine {
  readonly id: string;
  readonly wallUs: number;
  readonly tokens: number;
  readonly micros: number;
}

interface ReportedBill {
  readonly month: number;
  readonly fixedMicros: number;
  readonly micros: number;
  readonly lines: readonly ReportedLine[];
}

/** An account, as returned by `/v1/bill` and `/v1/receipts` and written by `receipts --export`. */
export interface ReportedAccount extends BillingInfo {
  readonly subscriber: Peer;
  readonly subscriptions: readonly Subscription[];
  readonly payments: readonly Payment[];
  readonly rebates: readonly Spending[];
  readonly receipts: readonly UsageRecord[];
  readonly bills: readonly ReportedBill[];
}

export function readReportedAccount(json: unknown, ids: LiveIds, place: string): ReportedAccount {
  const fields = fieldsOf(json, place);
  const listOf = (name: string): unknown[] => {
    const list = fields[name];
    if (!Array.isArray(list))
      throw new JsonError(`${place}: no "${name}" list; expected a file from watershed receipts --export`);
    return list;
  };
  const read = <T>(name: string, shape: Shape): T[] =>
    listOf(name).map((one, i) => fromJson(shape, one, ids, `${place}: ${name}[${i}]`) as T);
  const { subscriber } = fields;
  if (typeof subscriber !== 'string' || !/^[0-9a-f]{64}$/.test(subscriber))
    throw new JsonError(`${place}: subscriber: expected an id of 64 hexadecimal digits`);
  return {
    ...readBillingInfo(json, ids, place),
    subscriber: ids.peerOf(subscriber),
    subscriptions: read('subscriptions', subscriptionShape),
    payments: read('payments', paymentShape),
    rebates: read('rebates', spendingShape),
    receipts: listOf('receipts').map((one, i) => readReceipt(one, ids, `${place}: receipts[${i}]`)),
    bills: listOf('bills').map((one, i) => readBill(one, `${place}: bills[${i}]`)),
  };
}

function readBill(json: unknown, place: string): ReportedBill {
  const { month, fixedMicros, micros, lines } = fieldsOf(json, place);
  const numbersOf = (one: unknown, ...names: string[]): Record<string, unknown> => {
    const fields = fieldsOf(one, place);
    const wrong = names.find((name) => !Number.isSafeInteger(fields[name]));
    if (wrong !== undefined) throw new JsonError(`${place}: ${wrong}: expected a whole number`);
    return fields;
  };
  numbersOf(json, 'month', 'fixedMicros', 'micros');
  if (!Array.isArray(lines)) throw new JsonError(`${place}: the list "lines" is missing`);
  const read = lines.map((line) => numbersOf(line, 'wallUs', 'tokens', 'micros') as unknown as ReportedLine);
  return { month, fixedMicros, micros, lines: read } as ReportedBill;
}

/** A line on which the recomputed bill and the cluster's bill differ. */
export interface Difference {
  readonly wallUs: number;
  readonly what: 'no receipt' | 'not billed' | 'tokens' | 'price';
  /** The recomputed line and the cluster's line, each null if absent. */
  readonly own: ReportedLine | null;
  readonly reported: ReportedLine | null;
}

export interface CheckedBill {
  readonly month: number;
  /** Null if a sum is too large to compute exactly. */
  readonly own: Bill | null;
  readonly reported: ReportedBill | null;
  readonly differences: readonly Difference[];
}

/** Recomputes a month's bill from receipts. The tariffs may come from an independent source. */
export function checkBill(
  ids: LiveIds,
  account: ReportedAccount,
  tariffs: Records['tariffs'],
  receipts: readonly UsageRecord[],
  month: number,
): CheckedBill {
  const { subscriber, subscriptions, billing } = account;
  const documents = subscriptions.map((subscription) => ({ kind: 'subscription' as const, ...subscription }));
  // Subscribers get no receipts for daily storage, so the records signed by pod hosts are used.
  const stored = account.receipts.filter(isStorageUse);
  const own = [...receipts.filter((one) => !isStorageUse(one)), ...stored].filter(
    (one) => one.subscriber === subscriber,
  );
  const bill = billOf({ ...collectRecords(ids, documents, own), tariffs }, billing, subscriber, month);
  const reported = account.bills.find((one) => one.month === month) ?? null;
  return { month, own: bill, reported, differences: bill === null ? [] : compare(bill, reported) };
}

export function isStorageUse({ mibHours }: UsageRecord): boolean {
  return mibHours !== null;
}

function nameDifference(own: ReportedLine | null, reported: ReportedLine | null): Difference['what'] | null {
  if (own === null) return 'no receipt';
  if (reported === null) return 'not billed';
  if (own.tokens !== reported.tokens) return 'tokens';
  return own.micros === reported.micros ? null : 'price';
}

function compare({ lines }: Bill, reported: ReportedBill | null): Difference[] {
  const own = new Map(
    lines.map(({ use, micros }) => [
      use.id,
      { id: use.id, wallUs: use.wallUs, tokens: tokensOf(use), micros },
    ]),
  );
  const others = new Map(reported?.lines.map((line) => [line.id, line]));
  const differences: Difference[] = [];
  for (const [id, line] of new Map([...own, ...others])) {
    const mine = own.get(id) ?? null;
    const theirs = others.get(id) ?? null;
    const what = nameDifference(mine, theirs);
    if (what !== null) differences.push({ wallUs: line.wallUs, what, own: mine, reported: theirs });
  }
  return differences.sort((left, right) => left.wallUs - right.wallUs);
}
