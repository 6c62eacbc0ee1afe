/** The payments of an account. They belong to no statement, so a statement that is replaced takes none with it. */
import { hashDocument } from '../../kernel/document-codec.ts';
import type { Pure } from '../../kernel/peers.ts';
import { flag, integer, record, text } from '../../kernel/shape.ts';
import { keyOfTotal, paymentOfTotal } from '../../../migrations/records/remittances.ts';
import type { Account, Remittance, RemittanceTerms, Statement } from '../ledger/settlement-documents.ts';
import type { AccountState } from './state.ts';

export interface Payment extends NonNullable<Remittance['payment']> {
  readonly micros: number;
  readonly wallUs: number;
  readonly reference: string;
}

const identityShape = record({
  isToLeft: flag,
  isReversal: flag,
  repeat: integer,
  micros: integer,
  reference: text(512),
});

/** Returns a reference without the differences of case, spacing and encoding that retyping causes. */
export function foldReference(reference: string): string {
  return reference.normalize('NFC').toLowerCase().replaceAll(/\s/g, '');
}

/** Payments with the same key count once. It omits the dates, which differ between two operators. */
export function keyOfPayment(
  pure: Pure,
  { isToLeft, isReversal, repeat, micros, reference }: Payment,
): string {
  const identity = { isToLeft, isReversal, repeat, micros, reference: foldReference(reference) };
  return hashDocument(pure, identityShape, identity).slice(0, 32);
}

export function keyOfRemittance(pure: Pure, remittance: Remittance): string {
  return remittance.payment ? keyOfPayment(pure, paymentOf(remittance, [])!) : keyOfTotal(remittance);
}

/** Returns the terms that an operator signs to confirm a payment. */
export function termsOfPayment({ left, right, currency }: Account, paid: Payment): RemittanceTerms {
  const { isToLeft, isReversal, repeat, enteredWallUs, micros, wallUs, reference } = paid;
  const payment = { isToLeft, isReversal, repeat, enteredWallUs };
  return { left, right, currency, number: 0, micros, wallUs, reference, payment, revision: null };
}

/** Returns the payment that a remittance confirms, or null if that is not yet known. */
export function paymentOf(remittance: Remittance, statements: readonly Statement[]): Payment | null {
  const { micros, wallUs, reference } = remittance;
  const payment = remittance.payment ?? paymentOfTotal(remittance, statements);
  return payment === null ? null : { ...payment, micros, wallUs, reference };
}

export function listPayments({ remittances, statements }: AccountState): Payment[] {
  return [...remittances.values()].flatMap((remittance) => paymentOf(remittance, statements) ?? []);
}

/** Returns the payments that no reversal cancels. */
export function listStanding(payments: readonly Payment[]): Payment[] {
  const idOf = ({ isToLeft, repeat, micros, reference }: Payment): string =>
    `${isToLeft} ${repeat} ${micros} ${foldReference(reference)}`;
  const reversed = new Set(payments.filter(({ isReversal }) => isReversal).map(idOf));
  return payments.filter((one) => !reversed.has(idOf(one)));
}

/** Returns the sum that one side has received. */
export function sumReceived(payments: readonly Payment[], isLeft: boolean): number {
  return listStanding(payments).reduce(
    (sum, { isToLeft, micros }) => (isToLeft === isLeft ? sum + micros : sum),
    0,
  );
}
