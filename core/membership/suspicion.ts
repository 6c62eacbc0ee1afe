import { lnBillionths, log10Milli, MAX_LN_ARGUMENT } from '../kernel/logarithm.ts';
import { flag, integer, list, peer, record, upTo, type Of } from '../kernel/shape.ts';

/** Returns the minimum suspicion timeout: mult × max(1, log10 N) × the probe interval (R5.2-2). */
export function suspicionTimeoutUs(mult: number, members: number, probeUs: number): number {
  const scaleMilli = Math.max(1_000, log10Milli(Math.max(1, members)));
  return Math.floor((mult * scaleMilli * probeUs) / 1_000);
}

/** Returns the confirmations needed to reach the minimum timeout: mult − 2, or 0 if the cluster is too small. */
export function confirmationsNeeded(mult: number, members: number): number {
  const needed = Math.max(0, Math.min(mult, MAX_LN_ARGUMENT) - 2);
  return members - 2 < needed ? 0 : needed;
}

/**
 * Returns the total suspicion timeout, rounded down to a millisecond. It falls from `mostUs` to `leastUs` in proportion
 * to ln(confirmations + 1) / ln(needed + 1).
 */
export function suspicionLastsUs(
  confirmations: number,
  needed: number,
  leastUs: number,
  mostUs: number,
): number {
  if (needed < 1 || confirmations >= needed) return leastUs;
  const range = mostUs - leastUs;
  const shorterUs = Math.round((lnBillionths(confirmations + 1) / lnBillionths(needed + 1)) * range);
  return Math.max(leastUs, Math.floor((mostUs - shorterUs) / 1_000) * 1_000);
}

const MAX_ACCUSERS = MAX_LN_ARGUMENT;

/** An open suspicion. The member is declared dead at `dueUs`. */
export const suspicionShape = record({
  peer,
  startUs: integer,
  dueUs: integer,
  leastUs: integer,
  mostUs: integer,
  /** True once the suspect has been sent its final warning. */
  isWarned: flag,
  needed: upTo(MAX_ACCUSERS),
  /** The first accuser raised the suspicion, and the others confirmed it. */
  accusers: list(peer, MAX_ACCUSERS),
});
export type Suspicion = Of<typeof suspicionShape>;
