import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, optional, peer, record, shared, type Of } from '../../kernel/shape.ts';
import { kindOf } from '../../schema/kinds.ts';
import { findBillingGap } from './completeness.ts';
import { isOperator } from '../ledger/accounts.ts';
import { documentId, useShape, type UsageRecord } from '../ledger/documents.ts';
import { monthOf, startOfMonth, type Billing } from '../billing/calendar.ts';
import { gatewaysOf, keepersOf, listUses, type UsageStep } from './state.ts';
import { END_US, keyAt, keyOfUse } from './tables.ts';

/** Paged reads of a node's usage records. Subscribers see their own, and operators see all. */
export const USES_QUERY = kindOf('DISCOVER', 11);
export const USES_PAGE = kindOf('RESPONSE', 30);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [USES_QUERY]: UsesQuery;
    [USES_PAGE]: UsesPage;
  }
}

const MAX_PAGE = 16;
/** The length limit of a cursor's `id`, which holds an archive key. The key of a hashed id is shorter. */
const MAX_CURSOR = 128;
/** A cursor: the `next` of the previous page, or a month and an empty id to start at that month. */
const cursorShape = record({ subscriber: peer, month: integer, id: documentId });
type Cursor = Readonly<Of<typeof cursorShape>>;
export const usesQueryShape = record({
  /** Null selects every subscriber that the caller may read. */
  subscriber: optional(peer),
  after: optional(cursorShape),
});
export type UsesQuery = Readonly<Of<typeof usesQueryShape>>;
export const usesPageShape = record({
  uses: list(shared(useShape), MAX_PAGE),
  /** Null on the last page. */
  next: optional(cursorShape),
  /** The two gateways that store the subscriber's usage records. They may have records that this node lacks. */
  keepers: list(peer, 2),
  /** True if this node does not keep the account or has not caught up (R2-12). */
  isIncomplete: flag,
});
export type UsesPage = Readonly<Of<typeof usesPageShape>>;

type Caller = Pick<Envelope, 'from' | 'origin'>;

export function pageFrom(step: UsageStep, query: UsesQuery, caller: Caller): UsesPage {
  const { node, now } = step;
  const page = listPage(step, query, caller);
  return { ...page, isIncomplete: !page.keepers.includes(node.self) || findBillingGap(node, now) !== null };
}

function listPage(
  step: UsageStep,
  { subscriber, after }: UsesQuery,
  { from, origin }: Caller,
): Omit<UsesPage, 'isIncomplete'> {
  const { node, state } = step;
  const mayReadAll = isOperator(node, from);
  const asked = mayReadAll ? subscriber : from;
  if (from < 0 || from !== origin || (!mayReadAll && subscriber !== null && subscriber !== from))
    return { uses: [], next: null, keepers: [] };
  const keepers = asked === null ? [] : keepersOf(step, gatewaysOf(step), asked);
  const uses: UsageRecord[] = [];
  let next: Cursor | null = null;
  for (const [place, use] of usesAfter(
    step,
    asked === null ? [...(state?.accounts.keys() ?? [])] : [asked],
    after,
  )) {
    // Hide a usage record until its answer is sent. It may still be cancelled, and an operator's export would keep it.
    if (state?.pending.get(use.id)?.isNew === true) continue;
    if (uses.length === MAX_PAGE) return { uses, next, keepers };
    uses.push(use);
    next = place;
  }
  return { uses, next: null, keepers };
}

/** Yields usage records ordered by subscriber, date and id. */
function* usesAfter(
  { node, state }: UsageStep,
  subscribers: readonly Peer[],
  after: Cursor | null,
): Generator<[Cursor, UsageRecord]> {
  const { pure, config } = node;
  // This fills a page and shows whether another follows, even if all pending records are hidden.
  const limit = MAX_PAGE + 1 + (state?.pending.size ?? 0);
  const inOrder = [...subscribers].sort((left, right) => pure.rank(left) - pure.rank(right));
  const first = after === null ? -1 : pure.rank(after.subscriber);
  for (const subscriber of inOrder.filter((one) => pure.rank(one) >= first)) {
    const from = subscriber === after?.subscriber ? keyAfter(config.parameters, after) : '';
    for (const use of listUses(node, subscriber, { from, before: keyAt(END_US), limit })) {
      const month = monthOf(config.parameters, use.wallUs);
      yield [{ subscriber, month, id: keyOfUse(use).slice(0, MAX_CURSOR) }, use];
    }
  }
}

function keyAfter(billing: Billing, { month, id }: Cursor): string {
  if (id !== '') return `${id}\0`;
  return keyAt(month > monthOf(billing, END_US) ? END_US : startOfMonth(billing, month));
}
