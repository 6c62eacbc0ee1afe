/**
 * Releases up to 0.6.0 stored one remittance per statement, with the total paid for it. Such a total counts as one payment
 * to that statement's creditor. Of two totals for a statement, the later revision wins, and then the larger amount.
 */
import type { Remittance, Statement } from '../../core/economy/ledger/settlement-documents.ts';

/** Returns the terms of the payment that a total stands for, or null while its statement is missing. */
export function paymentOfTotal(
  { number, wallUs }: Remittance,
  statements: readonly Statement[],
): Remittance['payment'] {
  const statement = statements[number - 1];
  if (statement === undefined) return null;
  const isToLeft = statement.leftMicros > statement.rightMicros;
  // Equal totals for two statements are different payments. No new payment has such a high `repeat`.
  return { isToLeft, isReversal: false, repeat: 2 ** 20 + number, enteredWallUs: wallUs };
}

export function keyOfTotal({ number }: Remittance): string {
  return `${number}`;
}

/** Returns a positive number if `one` replaces `other`, and 0 if they state the same total. */
export function compareTotals(one: Remittance, other: Remittance): number {
  return (one.revision ?? 0) - (other.revision ?? 0) || one.micros - other.micros;
}
