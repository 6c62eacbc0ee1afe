import type { Claim, Holding } from '../../base/holding.ts';
import { compareTexts } from '../../kernel/texts.ts';
import { liveMembersOf } from '../../membership/members.ts';
import { because } from '../../wording/reason.ts';
import { planCopy, writeEntries } from './crossings.ts';
import { sendStatus } from './messages.ts';
import { isOwnBridge } from './parties.ts';
import { accountsOf, keyOf, unsettledOf, type Settlement, type SettlementStep } from './state.ts';

/** Sends every account to all other bridges, because the departure changes which two of them must have its entries. */
export function handOverAccounts(step: SettlementStep): void {
  const { node, state } = step;
  if (state === null) return;
  const heirs = liveMembersOf(node, 'bridge').filter((peer) => peer !== node.self && isOwnBridge(step, peer));
  for (const held of accountsOf(state)) {
    writeEntries(step, held);
    for (const to of heirs) {
      for (const name of [...held.batches.keys()].sort(compareTexts)) planCopy(held, name, to);
      sendStatus(step, held, to);
    }
  }
  state.nextUs = step.now.monoUs;
}

export function settlementHoldings(state: Settlement): Holding[] {
  const accounts = accountsOf(state);
  const claims = accounts.flatMap((held): Claim[] => {
    const key = keyOf(held.account);
    const { entries } = unsettledOf(held);
    const batches = [...held.batches].filter(([, batch]) => batch.some(({ id }) => entries.has(id)));
    return [
      ...batches.map(([name, { length }]): Claim => [`crossings ${key} ${name}`, length]),
      ...held.statements.map(({ number }): Claim => [`statement ${key} ${number}`]),
      ...[...held.remittances.values()].map(({ signature }): Claim => [`remittance ${signature}`]),
    ];
  });
  const unmoved = accounts.reduce((sum, { unwritten }) => sum + unwritten.length, 0);
  return [{ what: because('unmoved-debts'), heirs: ['bridge'], claims, unmoved }];
}
