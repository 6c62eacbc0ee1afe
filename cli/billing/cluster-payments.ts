/** Checks a payment from another cluster, or its reversal, against the recorded ones (R2-9). */
import {
  foldReference,
  listStanding,
  sumReceived,
  type Payment,
} from '../../core/economy/settlement/payments.ts';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { isSameDay, type BankLine } from '../../live/client/repeated-payments.ts';
import type { SettlementReport } from '../../live/http/economy/settlement-report.ts';
import { formatTime } from '../governance/format.ts';
import { UsageError } from '../terminal/usage.ts';

type Account = Pick<
  SettlementReport,
  'cluster' | 'currency' | 'isLeft' | 'outstandingMicros' | 'statements' | 'payments'
>;

/** A payment as an operator has typed it. `isDated` is false if `wallUs` is only the current time. */
export interface TypedPayment extends BankLine {
  readonly micros: number;
  readonly isDated: boolean;
}

/** One operator may enter the bank's date for a transfer, and another the day on which they saw it. */
const SAME_TRANSFER_US = 7 * 24 * HOUR_US;
/** A possible repeat is shown for this long, which covers a treasurer's quarterly review. */
const RECENT_US = 100 * 24 * HOUR_US;

function listReceived({ payments, isLeft }: Account, micros: number): Payment[] {
  return payments.filter((one) => one.isToLeft === isLeft && !one.isReversal && one.micros === micros);
}

function hasReference({ reference }: BankLine, typed: BankLine): boolean {
  return foldReference(reference) === foldReference(typed.reference);
}

/** Returns recent pairs of received payments that may be one transfer, which two operators have entered differently. */
export function findPossibleRepeats(
  { payments, isLeft }: Pick<Account, 'payments' | 'isLeft'>,
  nowUs: number,
): [Payment, Payment][] {
  const received = listStanding(payments).filter(({ isToLeft }) => isToLeft === isLeft);
  return received.flatMap((second, i) => {
    if (nowUs - second.enteredWallUs > RECENT_US) return [];
    const isAlike = ({ micros, wallUs }: Payment): boolean =>
      micros === second.micros && Math.abs(wallUs - second.wallUs) <= SAME_TRANSFER_US;
    const first = received.slice(0, i).findLast(isAlike);
    return first === undefined ? [] : [[first, second]];
  });
}

/** Returns the payment to record. Throws UsageError if it is already recorded. */
export function planPayment(account: Account, typed: TypedPayment, nowUs: number): Payment {
  const { micros, wallUs, reference, isDated } = typed;
  const earlier = listReceived(account, micros).filter((one) => hasReference(one, typed));
  const standing = listStanding(account.payments);
  const isRepeated = (one: Payment): boolean =>
    foldReference(reference) === ''
      ? isSameDay(one, typed)
      : !isDated || Math.abs(one.wallUs - wallUs) <= SAME_TRANSFER_US;
  const repeated = earlier.findLast((one) => standing.includes(one) && isRepeated(one));
  if (repeated !== undefined)
    throw new UsageError(
      `a payment with the same amount and reference is already entered for ${formatTime(repeated.wallUs)}; for a new payment, use a different --reference`,
    );
  if (micros === 0) throw new UsageError('the payment must be positive');
  const repeat = Math.max(-1, ...earlier.map((one) => one.repeat)) + 1;
  return {
    isToLeft: account.isLeft,
    isReversal: false,
    repeat,
    micros,
    wallUs,
    reference,
    enteredWallUs: nowUs,
  };
}

/**
 * Describes a payment that exceeds the debt, or returns null. A cluster may pay the net amount, which includes a refund, or
 * its statements without setting off this cluster's. A bank transfer is rounded up to the currency's smallest unit.
 */
export function describeOverpayment(account: Account, micros: number): string | null {
  const { cluster, currency, isLeft, outstandingMicros, statements, payments } = account;
  const billed = statements.reduce((sum, one) => sum + Math.max(0, one.givenMicros - one.takenMicros), 0);
  const gross = billed - sumReceived(payments, isLeft);
  if (micros < Math.max(gross, outstandingMicros, 0) + minorUnitOf(currency)) return null;
  const amountOf = (amount: number): string => formatAmount(amount, currency);
  if (outstandingMicros < 0 && gross <= 0)
    return `We owe ${cluster} ${amountOf(-outstandingMicros)}, and only its operators can record that we have paid. This entry would say that ${cluster} has paid us.`;
  const net = Math.max(0, outstandingMicros);
  const before = gross > net ? `, or ${amountOf(gross)} before our own debts are set off` : '';
  return `${cluster} owes only ${amountOf(net)} under jointly signed statements${before}. The rest of this payment would become its credit.`;
}

/** Returns the reversal of the latest payment that matches. It has the payment's identity, so it can count only once. */
export function planReversal(account: Account, typed: TypedPayment, nowUs: number): Payment {
  const { cluster, currency, payments } = account;
  const found = listReceived(account, typed.micros)
    .filter(
      (one) =>
        (typed.reference === '' || hasReference(one, typed)) && (!typed.isDated || isSameDay(one, typed)),
    )
    .sort((one, other) => one.enteredWallUs - other.enteredWallUs)
    .at(-1);
  if (found === undefined)
    throw new UsageError(
      `no such payment of ${formatAmount(typed.micros, currency)} from ${cluster} is entered; \`watershed ledger settle --entries\` lists the payments`,
    );
  if (!listStanding(payments).includes(found))
    throw new UsageError(
      'this reversal is already entered, so nothing has changed. To reverse an earlier payment, name it with --reference or --on',
    );
  return { ...found, isReversal: true, enteredWallUs: nowUs };
}
