import { noteWhy } from '../../base/send.ts';
import { nameOfOther } from './parties.ts';
import type { AccountState, SettlementStep } from './state.ts';

export function noteMoney(
  step: SettlementStep,
  held: AccountState,
  what: number,
  micros: number,
  why: string,
): void {
  const { node, out } = step;
  const amount = `${micros / 1_000_000} ${held.account.currency}`;
  noteWhy(node, out, what, nameOfOther(node, held.account), node.self, `${amount} ${why}`);
}
