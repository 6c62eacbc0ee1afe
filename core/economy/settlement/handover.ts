import type { Claim, Holding } from '../../base/holding.ts';
import { liveMembersOf } from '../../membership/members.ts';
import { because } from '../../wording/reason.ts';
import { isOwnBridge } from './parties.ts';
import { accountsOf, batchesOf, keyOf, keyOfBatch, type Settlement, type SettlementStep } from './state.ts';
import { syncWith } from './sync.ts';
import { keyOfItem, listUnsettled } from './unsettled.ts';

/** Asks the cluster's other bridges for their lists at once, so that they get whatever they lack. */
export function handOverAccounts(step: SettlementStep): void {
  const { node, state } = step;
  if (state === null) return;
  const heirs = liveMembersOf(node, 'bridge').filter((peer) => peer !== node.self && isOwnBridge(step, peer));
  for (const held of accountsOf(state)) syncWith(step, held, heirs, true);
}

export function settlementHoldings(state: Settlement): Holding[] {
  const claims = accountsOf(state).flatMap((held): Claim[] => {
    const key = keyOf(held.account);
    const unsettled = new Set(listUnsettled(held).map(keyOfItem));
    const batches = batchesOf(held).filter(({ entries }) =>
      entries.some((entry) => unsettled.has(keyOfItem(entry))),
    );
    return [
      ...batches.map((batch): Claim => [`crossings ${key} ${keyOfBatch(batch)}`, batch.entries.length]),
      ...held.statements.map(({ number }): Claim => [`statement ${key} ${number}`]),
      ...[...held.remittances.values()].map(({ signature }): Claim => [`remittance ${signature}`]),
    ];
  });
  return [{ what: because('unmoved-debts'), heirs: ['bridge'], claims }];
}
