/** The payments between clusters that an operator has confirmed. A bridge may lose one before any other has a copy. */
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { remittanceShape, type Remittance } from '../../../core/economy/ledger/settlement-documents.ts';
import { keyOfPayment, paymentOf } from '../../../core/economy/settlement/payments.ts';
import { keyOf } from '../../../core/economy/settlement/state.ts';
import { counted } from '../../../formats/quantity-text.ts';
import { LiveIds } from '../../base/identity.ts';
import { fromJson, toJson } from '../../base/json-shape.ts';
import { readSettlements, submitRemittance } from '../settlement-client.ts';
import type { OperatorFolder } from './folder-sync.ts';
import { KeptLines } from './kept-lines.ts';

const PAYMENTS_FILE = 'payments.jsonl';

export function keepRemittance(folder: string, genesis: string, ids: LiveIds, remittance: Remittance): void {
  const entry = toJson(remittanceShape, remittance, (peer) => ids.idOf(peer));
  new KeptLines(folder, genesis, PAYMENTS_FILE).add([{ name: nameOf(ids, 'remittance', remittance), entry }]);
}

/** Sends a bridge the kept payments that it lacks. Rejects with CallFailed. */
export async function resubmitPayments(
  { folder, identity, note }: OperatorFolder,
  genesis: string,
  bridges: readonly string[],
): Promise<void> {
  const lines = [...new KeptLines(folder, genesis, PAYMENTS_FILE).read().values()];
  if (lines.length === 0 || bridges.length === 0) return;
  const ids = new LiveIds([]);
  const { settlements } = await readSettlements(bridges, identity);
  const known = new Map(
    settlements.map((one) => [
      keyOf(one),
      new Set(one.payments.map((payment) => keyOfPayment(ids, payment))),
    ]),
  );
  const lacking = lines
    .map((entry) => fromJson(remittanceShape, entry, ids, PAYMENTS_FILE))
    .filter((one) => known.get(keyOf(one))?.has(keyOfPayment(ids, paymentOf(one, [])!)) === false);
  for (const remittance of lacking) await submitRemittance(bridges, identity, ids, remittance);
  if (lacking.length > 0)
    note(`resubmitted ${counted(lacking.length, 'payment', 'payments')} between clusters`);
}
