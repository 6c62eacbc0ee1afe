/** Derives an account's standing from the ledger: its locks, blocks, closure and revoked API keys (R2-14). */
import type { Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import type { Subscription } from './documents.ts';
import type { Measure, MeasureKind } from './measures.ts';
import { isAccountClosure, type Records } from './records.ts';

/** Returns an account's measures of one kind by date, including those that were lifted. */
export function measuresOf<Kind extends MeasureKind>(
  { measures }: Records,
  account: Peer,
  kind: Kind,
): Measure<Kind>[] {
  return (measures?.get(account) ?? []).filter((one) => one.kind === kind) as Measure<Kind>[];
}

export function measuresInForce<Kind extends MeasureKind>(
  records: Records,
  account: Peer,
  kind: Kind,
): Measure<Kind>[] {
  return measuresOf(records, account, kind).filter((one: Measure) => one.liftedWallUs === null);
}

/** Returns the subscription with which an account has ended, or null if it is open or has never started. */
export function findEnding({ subscriptions }: Records, account: Peer, wallUs: number): Subscription | null {
  const last = subscriptions.get(account)?.findLast(({ fromWallUs }) => fromWallUs <= wallUs);
  return last !== undefined && last.untilWallUs <= wallUs ? last : null;
}

/** Returns an account's reversed subscriptions, each with the date of its reversal. */
export function reversedSubscriptionsOf({ reversed }: Records, account: Peer): [Subscription, number][] {
  const found: [Subscription, number][] = [];
  for (const { document, reversal } of reversed?.values() ?? [])
    if (document.kind === 'subscription' && document.subscriber === account)
      found.push([document, reversal.wallUs]);
  return found;
}

/**
 * Returns true if operators have revoked an API key, singly or by locking or closing its account. That includes a key
 * from the time of the lock or closure, which a gateway in a network partition may have accepted.
 */
export function isRevokedByOperators(
  records: Records,
  id: string,
  { owner, issuedWallUs }: { readonly owner: Peer; readonly issuedWallUs: number },
  wallUs: number,
): boolean {
  const isLocked = (lock: Measure): boolean =>
    lock.liftedWallUs === null || issuedWallUs <= Math.max(lock.wallUs, lock.liftedWallUs);
  // An operator needs no account, and so may create keys while its account stays closed.
  const isClosed = ([fromUs, untilUs]: Period): boolean =>
    fromUs <= wallUs && issuedWallUs < (untilUs <= wallUs ? untilUs : fromUs);
  return (
    measuresOf(records, owner, 'revocation').some(({ key }) => key === id) ||
    measuresOf(records, owner, 'lock').some(isLocked) ||
    closedPeriodsOf(records, owner).some(isClosed)
  );
}

type Period = readonly [fromWallUs: number, untilWallUs: number];

function closedPeriodsOf(records: Records, account: Peer): Period[] {
  const all = records.subscriptions.get(account) ?? [];
  const periods: Period[] = [];
  for (const [i, one] of all.entries()) {
    const nextWallUs = all[i + 1]?.fromWallUs ?? NEVER_US;
    if (isAccountClosure(one) || one.untilWallUs < nextWallUs) periods.push([one.untilWallUs, nextWallUs]);
  }
  for (const [one, reversedWallUs] of reversedSubscriptionsOf(records, account))
    if (isAccountClosure(one) && one.untilWallUs <= reversedWallUs)
      periods.push([one.untilWallUs, reversedWallUs]);
  return periods;
}
