/** Writes an account's receipts and itemised bills as JSON, a page at a time, because there may be millions of them. */
import { createLinePricer, findFirstTariff } from '../../../core/economy/billing/bill.ts';
import { startOfMonth } from '../../../core/economy/billing/calendar.ts';
import { createMeter, totalOf } from '../../../core/economy/billing/meter.ts';
import { recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { useShape, type UsageRecord } from '../../../core/economy/ledger/documents.ts';
import { tokensOf } from '../../../core/economy/ledger/records.ts';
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
    for (let range = keyRangeBetween(fromUs, endUs, PAGE), comma = ''; ; comma = ',') {
      const page = listUses(node, subscriber, range);
      if (page.length === 0) return;
      yield comma + JSON.stringify(page.map(itemOf)).slice(1, -1);
      range = { ...range, from: `${keyOfUse(page.at(-1)!)}\0` };
    }
  }

  yield `${JSON.stringify(fields).slice(0, -1)},"receipts":[`;
  yield* listOf(...period, (use) => toJson(useShape, use, (peer) => node.pure.idOf(peer)));
  yield '],"bills":[';
  for (const month of months) {
    const meter = createMeter();
    const price = createLinePricer(records, parameters, subscriber, meter);
    yield `${month === months[0] ? '' : ','}{"month":${month},"lines":[`;
    yield* listOf(startOfMonth(parameters, month), startOfMonth(parameters, month + 1), (one) => {
      const { use, ...cost } = price(one);
      return { id: use.id, wallUs: use.wallUs, tokens: tokensOf(use), ...cost };
    });
    const fixedMicros = findFirstTariff(records, parameters, subscriber, month)?.fixedMicros ?? 0;
    yield `],${JSON.stringify({ fixedMicros, ...totalOf(meter, fixedMicros) }).slice(1)}`;
  }
  yield ']}';
}
