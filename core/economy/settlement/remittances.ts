import { record, type Of } from '../../kernel/shape.ts';
import { kindOf } from '../../schema/kinds.ts';
import { NOTE_LIMITED, NOTE_PAID, NOTE_REMINDED } from '../../schema/notes.ts';
import { findArrears } from './arrears.ts';
import { storeRecord } from './crossings.ts';
import { noteMoney } from './notes.ts';
import { nameOf } from '../ledger/names.ts';
import type { Arrears, Remittance } from '../ledger/settlement-documents.ts';
import { broadcastStatus } from './messages.ts';
import { isOperatorOf, findRemittanceError } from './parties.ts';
import { keyOf, type AccountState, type SettlementStep } from './state.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { reasonShape } from '../../wording/reason-shape.ts';

/** Payments between clusters, and the consequences of not paying (R2-9). */

/** An operator reports a payment from another cluster. The reply is an error, or '' on success. */
export const REMITTANCE = kindOf('REQUEST', 12);
export const REMITTANCE_RESULT = kindOf('RESPONSE', 27);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [REMITTANCE]: Remittance;
    [REMITTANCE_RESULT]: RemittanceResult;
  }
}

export const remittanceResultShape = record({ fault: reasonShape(256) });
export type RemittanceResult = Readonly<Of<typeof remittanceResultShape>>;

/** Validates, stores and announces a remittance. Returns the error, or null. */
export function acceptRemittance(
  step: SettlementStep,
  held: AccountState,
  remittance: Remittance,
): Reason | null {
  const { account, remittances, statements } = held;
  const { number, micros } = remittance;
  const known = remittances.get(number);
  if ((known?.revision ?? 0) > (remittance.revision ?? 0)) return because('total-corrected');
  if (known !== undefined && !supersedes(step, remittance, known))
    return known.micros > micros ? because('already-paid', known.micros, micros) : null;
  const error = findRemittanceError(step, statements, remittance);
  if (error !== null) return error;
  remittances.set(number, remittance);
  storeRecord(step, account, `remittance/${number}`, { remittance });
  noteMoney(step, held, NOTE_PAID, micros, because('of-statement', number));
  updateArrears(step, held);
  broadcastStatus(step, held);
  return null;
}

/** Returns true if a remittance replaces the known one: the later revision wins, then the larger amount. */
function supersedes({ node }: SettlementStep, remittance: Remittance, known: Remittance): boolean {
  const later = (remittance.revision ?? 0) - (known.revision ?? 0);
  if (later !== 0) return later > 0;
  if (remittance.micros !== known.micros) return remittance.micros > known.micros;
  return nameOf(node.pure, 'remittance', remittance) < nameOf(node.pure, 'remittance', known);
}

export function submitRemittance(step: SettlementStep, remittance: Remittance): Reason | null {
  const { left, right, currency } = remittance;
  const held = step.state?.accounts.get(keyOf({ left, right, currency }));
  if (step.node.bridge === null) return because('not-a-bridge');
  if (held === undefined) return because('unknown-account');
  // Bridges still replicate what former operators signed while in office, but accept nothing new from them.
  const { node } = step;
  const { operator } = remittance;
  const isRemoved =
    isOperatorOf(node, node.bridge!.agreements.own, operator) && !isOperatorInOffice(node.config, operator);
  return isRemoved ? because('signer-left-office') : acceptRemittance(step, held, remittance);
}

/** Recomputes the other cluster's arrears and whether it is limited to lifeline requests. */
export function updateArrears(step: SettlementStep, held: AccountState): void {
  const { node, now } = step;
  const wasLimited = held.isLimited;
  held.arrears = findArrears(held, node.bridge!.agreements.own, node.config.parameters, now);
  held.isLimited = held.arrears !== null && now.wallUs >= held.arrears.limitedWallUs;
  if (held.isLimited && !wasLimited)
    noteMoney(step, held, NOTE_LIMITED, held.arrears!.micros, because('overdue'));
}

/** Records the other cluster's notice of this cluster's arrears. Null means that there are none. */
export function onArrearsNotice(step: SettlementStep, held: AccountState, notice: Arrears | null): void {
  if (notice !== null && held.notice === null)
    noteMoney(step, held, NOTE_REMINDED, notice.micros, because('overdue'));
  held.notice = notice;
}
