/** Accepts and replicates the remittances with which creditors confirm payments (R2-9). */
import type { ReplyTarget } from '../../base/send.ts';
import { hashDocument } from '../../kernel/document-codec.ts';
import type { Peer } from '../../kernel/peers.ts';
import { list, record, type Of } from '../../kernel/shape.ts';
import { compareTexts } from '../../kernel/texts.ts';
import { kindOf } from '../../schema/kinds.ts';
import { NOTE_PAID } from '../../schema/notes.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { reasonShape } from '../../wording/reason-shape.ts';
import { compareTotals } from '../../../migrations/records/remittances.ts';
import { documentId } from '../ledger/documents.ts';
import { nameOf } from '../ledger/names.ts';
import { accountShape, remittanceShape, type Remittance } from '../ledger/settlement-documents.ts';
import { updateArrears } from './arrears.ts';
import { sendStatus } from './messages.ts';
import { noteMoney } from './notes.ts';
import { isOperatorOf, otherBridgesOf, reach } from './parties.ts';
import { keyOfRemittance, listPayments, paymentOf } from './payments.ts';
import { keyOf, storeRecord, type AccountState, type SettlementStep } from './state.ts';

/** An operator reports a payment from another cluster. The reply is an error, or '' once the payment is on disk. */
export const REMITTANCE = kindOf('REQUEST', 12);
export const REMITTANCE_RESULT = kindOf('RESPONSE', 27);
export const REMITTANCE_COPIES = kindOf('REPLICATE', 11);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [REMITTANCE]: Remittance;
    [REMITTANCE_RESULT]: RemittanceResult;
    [REMITTANCE_COPIES]: RemittanceCopies;
  }
}

export const remittanceResultShape = record({ fault: reasonShape(256) });
export type RemittanceResult = Readonly<Of<typeof remittanceResultShape>>;
const MAX_COPIES = 64;
export const remittanceCopiesShape = record({
  account: accountShape,
  remittances: list(remittanceShape, MAX_COPIES),
});
export type RemittanceCopies = Readonly<Of<typeof remittanceCopiesShape>>;

/** Maximum payments to each side of an account. */
const MAX_PAYMENTS = 8_192;

export function submitRemittance(step: SettlementStep, remittance: Remittance, request: ReplyTarget): void {
  const { node, state } = step;
  const held = state?.accounts.get(keyOf(remittance));
  const fault = findSubmissionError(step, held, remittance);
  if (fault !== null) return step.reply(request, REMITTANCE_RESULT, { fault });
  const key = keyOfRemittance(node.pure, remittance);
  // A known payment is written again, because its first write may not have completed.
  const written = isNews(step, held!, remittance)
    ? adoptRemittance(step, held!, remittance)
    : storeRemittance(step, held!, held!.remittances.get(key)!);
  const { from, origin, originBoot, n, attempt } = request;
  state!.confirming.set(written, { from, origin, originBoot, n, attempt });
  for (const to of otherBridgesOf(step, held!.account)) {
    sendRemittances(step, held!, to, [remittance]);
    sendStatus(step, held!, to);
  }
}

function findSubmissionError(
  step: SettlementStep,
  held: AccountState | undefined,
  remittance: Remittance,
): Reason | null {
  const { node } = step;
  if (node.bridge === null) return because('not-a-bridge');
  if (held === undefined) return because('unknown-account');
  // Bridges still replicate what former operators signed while in office, but accept nothing new from them.
  const { operator } = remittance;
  if (isOperatorOf(node, node.bridge.agreements.own, operator) && !isOperatorInOffice(node.config, operator))
    return because('signer-left-office');
  return findRemittanceError(step, held, remittance);
}

/** Answers the operator whose payment a write contained. A failed write is retried, so the payment is not refused. */
export function confirmRemittance(step: SettlementStep, n: number): void {
  const { confirming } = step.state!;
  const request = confirming.get(n);
  confirming.delete(n);
  if (request !== undefined) step.reply(request, REMITTANCE_RESULT, { fault: '' });
}

export function onRemittanceCopies(
  step: SettlementStep,
  held: AccountState,
  { remittances }: RemittanceCopies,
): void {
  for (const remittance of remittances)
    if (isNews(step, held, remittance) && findRemittanceError(step, held, remittance) === null)
      adoptRemittance(step, held, remittance);
}

/** Returns true if a remittance is unknown, or replaces the known one for its payment. The lower hash wins a tie. */
function isNews({ node }: SettlementStep, { remittances }: AccountState, remittance: Remittance): boolean {
  const known = remittances.get(keyOfRemittance(node.pure, remittance));
  if (known === undefined) return true;
  const byHash = compareTexts(
    nameOf(node.pure, 'remittance', known),
    nameOf(node.pure, 'remittance', remittance),
  );
  return (compareTotals(remittance, known) || byHash) > 0;
}

function findRemittanceError(
  { node }: SettlementStep,
  held: AccountState,
  remittance: Remittance,
): Reason | null {
  const { account, statements } = held;
  const { operator, signature } = remittance;
  if (keyOf(remittance) !== keyOf(account)) return because('unknown-account');
  const payment = paymentOf(remittance, statements);
  if (payment === null) return because('unknown-statement');
  if (!isOperatorOf(node, payment.isToLeft ? account.left : account.right, operator))
    return because('creditor-only');
  if (!node.pure.verify(operator, nameOf(node.pure, 'remittance', remittance), signature))
    return because('operator-unsigned');
  const count = listPayments(held).filter(({ isToLeft }) => isToLeft === payment.isToLeft).length;
  return count < MAX_PAYMENTS ? null : because('too-many-payments');
}

/** Returns the write id. */
function adoptRemittance(step: SettlementStep, held: AccountState, remittance: Remittance): number {
  const key = keyOfRemittance(step.node.pure, remittance);
  const isNew = !held.remittances.has(key);
  held.remittances.set(key, remittance);
  const { micros, reference, payment } = remittance;
  if (isNew && payment?.isReversal !== true)
    noteMoney(step, held, NOTE_PAID, micros, because('of-payment', reference));
  updateArrears(step, held);
  return storeRemittance(step, held, remittance);
}

function storeRemittance(step: SettlementStep, { account }: AccountState, remittance: Remittance): number {
  return storeRecord(step, account, `remittance/${keyOfRemittance(step.node.pure, remittance)}`, {
    remittance,
  });
}

function remittancesOf({ remittances }: AccountState): Remittance[] {
  return [...remittances.keys()].sort(compareTexts).map((key) => remittances.get(key)!);
}

const namesShape = list(documentId, 4 * MAX_PAYMENTS);

export function hashRemittances({ node }: SettlementStep, held: AccountState): string {
  const names = remittancesOf(held).map((remittance) => nameOf(node.pure, 'remittance', remittance));
  return hashDocument(node.pure, namesShape, names);
}

/** Sends remittances to another bridge, by default all of them. */
export function sendRemittances(
  step: SettlementStep,
  held: AccountState,
  to: Peer,
  remittances: Remittance[] = remittancesOf(held),
): void {
  const { account } = held;
  reach(step, account, to);
  for (let i = 0; i < remittances.length; i += MAX_COPIES)
    step.send(REMITTANCE_COPIES, to, { account, remittances: remittances.slice(i, i + MAX_COPIES) });
}
