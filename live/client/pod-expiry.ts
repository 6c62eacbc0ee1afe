/** When a policy ends its pod (R6.1-5), for owners. */
import type { PolicyTerms } from '../../core/schema/pod-terms.ts';

const DAY_US = 86_400_000_000;

/** When its days are over; null: it has no limit. */
export function endOf({ policy, sinceWallUs }: PolicyTerms): Date | null {
  const { maxDays } = policy.retention;
  return maxDays === null ? null : new Date((sinceWallUs + maxDays * DAY_US) / 1_000);
}

/** The day on which its days were over, so that hosts have deleted it; null if they are not, or a legal hold keeps it. */
export function findExpiry(terms: PolicyTerms, nowMs = Date.now()): string | null {
  const end = endOf(terms);
  const isOver = end !== null && end.getTime() <= nowMs && !terms.policy.retention.legalHold;
  return isOver ? end.toISOString().slice(0, 10) : null;
}
