/**
 * Bills a retry once although its client has given no expiry time (R2-7).
 *
 * A usage record's id must contain a time, or a repeated request would be free forever. Without the client's, the id ends
 * in the number of the period in which the gateway accepted the request. A retry in the next period reuses the earlier id
 * if its gateway has that record. Otherwise both records reach the account's keepers, which cancel the later one.
 */
import { MINUTE_US } from '../../kernel/time.ts';
import type { AnsweredRequest } from '../../requests/node.ts';
import type { UsageRecord } from '../ledger/documents.ts';
import { nameOfRequest } from '../ledger/names.ts';
import { findUse, usageOf, type UsageStep } from './state.ts';
import { requestsOf } from './totals.ts';

/** This covers the default `maxDeadline`, a retry after it, and clock skew. */
const PERIOD_US = 15 * MINUTE_US;
const PERIOD_DIGITS = 8;

/** Returns the usage record id for a request without an expiry time. */
export function idWithoutExpiry(step: UsageStep, request: AnsweredRequest): string {
  const { origin, originBoot, n, want, acceptedWallUs = step.now.wallUs } = request;
  const timeless = nameOfRequest(step.node.pure, {
    origin,
    originBoot,
    n,
    want: { ...want, notAfterWallUs: 0 },
  });
  const period = periodAt(acceptedWallUs);
  const earlier = findCharge(step, { subscriber: origin, id: timeless }, period - 1);
  return earlier?.id ?? withPeriod(timeless, period);
}

/** Returns the later of two records that charge for one request, if `use` is one of them. */
export function findRepeatedCharge(step: UsageStep, use: UsageRecord): UsageRecord | undefined {
  const period = parseInt(use.id.slice(-PERIOD_DIGITS), 16);
  // Other ids end in random digits, so they need no lookup.
  const hasPeriod = Math.abs(period - periodAt(use.wallUs)) <= 1;
  if (!hasPeriod || requestsOf(use) === 0) return undefined;
  const later = findCharge(step, use, period - 1) === undefined ? findCharge(step, use, period + 1) : use;
  // If its answer is still held here, the other keeper cancels the record when it arrives.
  return later !== undefined && usageOf(step).pending.has(later.id) ? undefined : later;
}

function findCharge(
  step: UsageStep,
  { subscriber, id }: Pick<UsageRecord, 'subscriber' | 'id'>,
  period: number,
): UsageRecord | undefined {
  const use = findUse(step, { subscriber, id: withPeriod(id, period) });
  return use !== undefined && requestsOf(use) > 0 ? use : undefined;
}

function periodAt(wallUs: number): number {
  return Math.floor(wallUs / PERIOD_US);
}

function withPeriod(id: string, period: number): string {
  return id.slice(0, -PERIOD_DIGITS) + period.toString(16).padStart(PERIOD_DIGITS, '0');
}
