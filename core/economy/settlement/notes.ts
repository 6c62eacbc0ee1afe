import { noteDecision } from '../../base/send.ts';
import { counterpartyName } from './parties.ts';
import type { AccountState, SettlementStep } from './state.ts';
import { because, type Reason } from '../../wording/reason.ts';

export function noteMoney(
  step: SettlementStep,
  held: AccountState,
  what: number,
  micros: number,
  why: Reason,
): void {
  const { node } = step;
  const amount = because('amount', micros, held.account.currency, why);
  noteDecision(step, what, counterpartyName(node, held.account), node.self, amount);
}
