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

/** Remittances with the same key are one payment. It omits the date, which two operators may enter differently. */
export function keyOfRemittance(pure: Pure, remittance: Remittance): string {
  const { payment, micros, reference } = remittance;
  if (!payment) return keyOfTotal(remittance);
  return hashDocument(pure, identityShape, {
    ...payment,
    micros,
    reference: reference.normalize('NFC'),
  }).slice(0, 32);
}

/** Returns the terms that an operator signs to confirm a payment. */
export function termsOfPayment({ left, right, currency }: Account, paid: Payment): RemittanceTerms {
  const { isToLeft, isReversal, repeat, micros, wallUs, reference } = paid;
  const payment = { isToLeft, isReversal, repeat };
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

/** Returns the sum that one side has received. Concurrent reversals cannot make it negative. */
export function sumReceived(payments: readonly Payment[], isLeft: boolean): number {
  const received = payments.filter(({ isToLeft }) => isToLeft === isLeft);
  return Math.max(
    0,
    received.reduce((sum, { isReversal, micros }) => sum + (isReversal ? -micros : micros), 0),
  );
}
