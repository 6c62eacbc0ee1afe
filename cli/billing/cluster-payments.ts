/** Checks a payment from another cluster, or its reversal, against the recorded ones (R2-9). */
import { sumReceived, type Payment } from '../../core/economy/settlement/payments.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import { isSameDay, type BankLine } from '../../live/client/repeated-payments.ts';
import type { SettlementReport } from '../../live/http/economy/settlement-report.ts';
import { formatTime } from '../governance/format.ts';
import { UsageError } from '../terminal/usage.ts';
import { checkLength } from './bank-reference.ts';

type Account = Pick<SettlementReport, 'cluster' | 'currency' | 'isLeft' | 'statements' | 'payments'>;

function listReceived({ payments, isLeft }: Account, micros: number, isReversal: boolean): Payment[] {
  return payments.filter(
    (one) => one.isToLeft === isLeft && one.isReversal === isReversal && one.micros === micros,
  );
}

/** Returns the payment to record. Throws UsageError if it is already recorded, or exceeds the debt. */
export function planPayment(account: Account, micros: number, line: BankLine, isDated: boolean): Payment {
  const { cluster, currency, isLeft, statements, payments } = account;
  const earlier = listReceived(account, micros, false).filter(({ reference }) =>
    isSameText(reference, line.reference),
  );
  const reversals = listReceived(account, micros, true);
  const repeated = earlier.filter((one) => isSameDay(one, line) || (line.reference !== '' && !isDated));
  // A reversal has the date of the payment that it undoes.
  const reversed = reversals.filter(({ wallUs }) => repeated.some((one) => one.wallUs === wallUs));
  if (repeated.length > reversed.length)
    throw new UsageError(
      `a payment with the same amount and reference is already entered for ${formatTime(repeated.at(-1)!.wallUs)}; for a new payment, use a different --reference`,
    );
  const billed = statements.reduce((sum, one) => sum + Math.max(0, one.givenMicros - one.takenMicros), 0);
  const owed = Math.max(0, billed - sumReceived(payments, isLeft));
  if (micros === 0 || micros > owed)
    throw new UsageError(
      `${cluster} owes ${formatAmount(owed, currency)} under jointly signed statements; the payment must be positive and no larger`,
    );
  const repeat = Math.max(-1, ...earlier.map((one) => one.repeat)) + 1;
  return { isToLeft: isLeft, isReversal: false, repeat, micros, ...line };
}

/** Returns the reversal to record. It gets the date of the last payment of that amount, or else of the last payment. */
export function planReversal(account: Account, micros: number, note: string): Payment {
  const { cluster, currency, isLeft, payments } = account;
  const reference = `reversal ${note}`.trim();
  checkLength('--reference', reference);
  if (listReceived(account, micros, true).some((one) => isSameText(one.reference, reference)))
    throw new UsageError(
      'this reversal is already entered, so nothing has changed. To reverse more, use a different --reference',
    );
  const paid = sumReceived(payments, isLeft);
  if (micros === 0 || micros > paid)
    throw new UsageError(
      `only ${formatAmount(paid, currency)} from ${cluster} is entered; the amount to reverse must be positive and no larger`,
    );
  const { wallUs } =
    listReceived(account, micros, false).at(-1) ?? payments.findLast((one) => one.isToLeft === isLeft)!;
  return { isToLeft: isLeft, isReversal: true, repeat: 0, micros, wallUs, reference };
}
