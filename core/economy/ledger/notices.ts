/** The ledger's conditions for an erasure by operators (R6.2-5). erasure/ adds those that only pod hosts can check. */
import type { Peer, Pure } from '../../kernel/peers.ts';
import { HOUR_US } from '../../kernel/time.ts';
import { because, type Reason } from '../../wording/reason.ts';
import type { Measure } from './measures.ts';
import { nameOf } from './names.ts';
import { isAccountClosure, type Records } from './records.ts';
import { measuresInForce, measuresOf, reversedSubscriptionsOf } from './standing.ts';
import type { LedgerEntry } from './documents.ts';

export const NOTICE_US = 30 * 24 * HOUR_US;

/**
 * Returns true if the block or closure that a notice names still stands. The ledger only grows, so once a node knows of
 * an unblocking or a reopening, no later document revives the notice: a new block or closure has another hash.
 */
export function hasGround(
  pure: Pure,
  records: Records,
  { subscriber: account, ground, pod }: LedgerEntry<'notice'>,
  wallUs: number,
): boolean {
  if (pod !== null)
    return measuresInForce(records, account, 'block').some((one) => one.name === ground && one.pod === pod);
  const subscriptions = records.subscriptions.get(account) ?? [];
  const ending = subscriptions.find((one) => nameOf(pure, 'subscription', one) === ground);
  if (ending === undefined || wallUs < ending.untilWallUs) return false;
  const reversed = reversedSubscriptionsOf(records, account).map(([one]) => one);
  return [...subscriptions, ...reversed].every(
    (one) => one === ending || isAccountClosure(one) || one.fromWallUs < ending.fromWallUs,
  );
}

/** Returns an account's notices that are neither withdrawn nor void, oldest first. */
export function noticesOf(pure: Pure, records: Records, account: Peer, wallUs: number): Measure<'notice'>[] {
  return measuresInForce(records, account, 'notice').filter((one) => hasGround(pure, records, one, wallUs));
}

/** Returns true if the account was locked at any time after a notice's date, so that its owner could not export. */
export function wasLockedSince(records: Records, { subscriber, wallUs }: Measure<'notice'>): boolean {
  return measuresOf(records, subscriber, 'lock').some(
    ({ liftedWallUs }) => liftedWallUs === null || liftedWallUs > wallUs,
  );
}

export function findOrderError(
  pure: Pure,
  records: Records,
  order: LedgerEntry<'order'>,
  wallUs: number,
): Reason | null {
  const notice = noticesOf(pure, records, order.subscriber, wallUs).find(({ name }) => name === order.notice);
  if (notice === undefined) return because('notice-void');
  if (notice.pod !== null && notice.pod !== order.pod) return because('pod-not-ordered');
  return wasLockedSince(records, notice) && !order.overridesLock ? because('order-omits-lock') : null;
}
