/** Writes an account's receipts and itemised bills as JSON, a page at a time, because there may be millions of them. */
import { createLinePricer, findFirstTariff, type BillLine } from '../../../core/economy/billing/bill.ts';
import { dayOf, monthOf, startOfDay, startOfMonth } from '../../../core/economy/billing/calendar.ts';
import { createMeter, totalOf } from '../../../core/economy/billing/meter.ts';
import { recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { useShape, type UsageRecord } from '../../../core/economy/ledger/documents.ts';
import { tokensOf } from '../../../core/economy/ledger/records.ts';
import { historyOf } from '../../../core/economy/usage/account-status.ts';
import { meterUsage } from '../../../core/economy/usage/charges.ts';
import { listUses } from '../../../core/economy/usage/state.ts';
import { keyRangeBetween, keyOfUse } from '../../../core/economy/usage/tables.ts';
import { toJson } from '../../../core/kernel/json-shape.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Node } from '../../../core/node/node-state.ts';

const PAGE = 500;

/** The parts of a response. */
export interface ItemisedResponse {
  /** The fields other than `receipts` and `bills`. There must be at least one. */
  readonly fields: object;
  /** The dates of the receipts. */
  readonly period: readonly [fromUs: number, endUs: number];
  /** The months of the bills. */
  readonly months: readonly number[];
}

/** Yields the pieces of one JSON object. The node may run between two pieces. */
export function* itemise(
  node: Node,
  subscriber: Peer,
  { fields, period, months }: ItemisedResponse,
): Generator<string> {
  const { parameters } = node.config;
  const records = recordsOf(node);

  function* listOf(fromUs: number, endUs: number, itemOf: (use: UsageRecord) => unknown): Generator<string> {
    let comma = '';
    for (const page of pagesOf(node, subscriber, fromUs, endUs)) {
      yield comma + JSON.stringify(page.map(itemOf)).slice(1, -1);
      comma = ',';
    }
  }

  yield `${JSON.stringify(fields).slice(0, -1)},"receipts":[`;
  yield* listOf(...period, (use) => toJson(useShape, use, (peer) => node.pure.idOf(peer)));
  yield '],"bills":[';
  for (const month of months) {
    const meter = createMeter();
    const price = createLinePricer(records, parameters, subscriber, meter);
    yield `${month === months[0] ? '' : ','}{"month":${month},"lines":[`;
    yield* listOf(startOfMonth(parameters, month), startOfMonth(parameters, month + 1), (use) =>
      lineToJson(price(use)),
    );
    const fixedMicros = findFirstTariff(records, parameters, subscriber, month)?.fixedMicros ?? 0;
    yield `],${JSON.stringify({ fixedMicros, ...totalOf(meter, fixedMicros) }).slice(1)}`;
  }
  yield ']}';
}

/** Returns the lines of a bill that are dated `atUs`, without reading all of the month's records. */
export function findLines(node: Node, subscriber: Peer, atUs: number): { month: number; lines: object[] } {
  const { parameters } = node.config;
  const records = recordsOf(node);
  const history = historyOf(node, subscriber);
  const month = monthOf(parameters, atUs);
  const monthUs = startOfMonth(parameters, month);
  const dayUs = Math.max(monthUs, startOfDay(parameters, dayOf(parameters, atUs)));
  const meter = createMeter();
  const price = createLinePricer(records, parameters, subscriber, meter);
  // The pricer must count the day's free answers. None follows a charged one, unless the tariff changes.
  const isSteady = !records.tariffs.some(({ fromWallUs }) => fromWallUs > dayUs && fromWallUs <= atUs);
  for (const page of pagesOf(node, subscriber, dayUs, atUs))
    if (page.map(price).some((line) => line.prepaidTokens + line.meteredTokens > 0) && isSteady) break;
  Object.assign(meter, meterUsage(history, records, parameters, monthUs, atUs));
  return {
    month,
    lines: history
      .list(keyRangeBetween(atUs, atUs + 1))
      .map(price)
      .map(lineToJson),
  };
}

function* pagesOf(node: Node, subscriber: Peer, fromUs: number, endUs: number): Generator<UsageRecord[]> {
  for (let range = keyRangeBetween(fromUs, endUs, PAGE); ;) {
    const page = listUses(node, subscriber, range);
    if (page.length === 0) return;
    yield page;
    range = { ...range, from: `${keyOfUse(page.at(-1)!)}\0` };
  }
}

function lineToJson({ use, ...cost }: BillLine): object {
  return { id: use.id, wallUs: use.wallUs, tokens: tokensOf(use), ...cost };
}
