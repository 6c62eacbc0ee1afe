/** The payments between clusters that an operator has confirmed. A bridge may lose one before any other has a copy. */
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { remittanceShape, type Remittance } from '../../../core/economy/ledger/settlement-documents.ts';
import {
  keyOfPayment,
  listStanding,
  paymentOf,
  type Payment,
} from '../../../core/economy/settlement/payments.ts';
import { keyOf } from '../../../core/economy/settlement/state.ts';
import { counted } from '../../../formats/quantity-text.ts';
import { quoteForShell } from '../../../formats/shell.ts';
import { LiveIds } from '../../base/identity.ts';
import { fromJson, toJson } from '../../base/json-shape.ts';
import type { SettlementReport } from '../../http/economy/settlement-report.ts';
import { decimalOf } from '../amount-text.ts';
import { readSettlements, submitRemittance } from '../settlement-client.ts';
import type { OperatorFolder } from './folder-sync.ts';
import { KeptLines } from './kept-lines.ts';

const PAYMENTS_FILE = 'payments.jsonl';

export function keepRemittance(folder: string, genesis: string, ids: LiveIds, remittance: Remittance): void {
  const entry = toJson(remittanceShape, remittance, (peer) => ids.idOf(peer));
  new KeptLines(folder, genesis, PAYMENTS_FILE).add([{ name: nameOf(ids, 'remittance', remittance), entry }]);
}

/** Sends a bridge the kept payments that it lacks, except those that a newer one may repeat. Rejects with CallFailed. */
export async function resubmitPayments(
  { folder, identity, note, warn }: OperatorFolder,
  genesis: string,
  bridges: readonly string[],
): Promise<void> {
  const lines = [...new KeptLines(folder, genesis, PAYMENTS_FILE).read().values()];
  if (lines.length === 0 || bridges.length === 0) return;
  const ids = new LiveIds([]);
  const kept = lines.map((entry) => fromJson(remittanceShape, entry, ids, PAYMENTS_FILE));
  const { settlements } = await readSettlements(bridges, identity);
  if (kept.some((remittance) => !settlements.some((account) => keyOf(account) === keyOf(remittance))))
    warn(
      "your key folder has payments from another cluster for an account that the bridges lack, so the books omit them. The account returns when that cluster's bridge connects",
    );
  let count = 0;
  for (const account of settlements) {
    const known = new Set(account.payments.map((payment) => keyOfPayment(ids, payment)));
    const lacking = kept
      .filter((remittance) => keyOf(remittance) === keyOf(account))
      .map((remittance) => ({ remittance, payment: paymentOf(remittance, [])! }))
      .filter(({ payment }) => !known.has(keyOfPayment(ids, payment)));
    const standing = listStanding([...account.payments, ...lacking.map(({ payment }) => payment)]);
    const recorded = standing.filter((one) => account.payments.includes(one));
    for (const { remittance, payment } of lacking) {
      const newer = standing.includes(payment) ? recorded.find((one) => mayRepeat(one, payment)) : undefined;
      if (newer !== undefined) warn(describeRepeat(account, payment, newer));
      else {
        await submitRemittance(bridges, identity, ids, remittance);
        count++;
      }
    }
  }
  if (count > 0) note(`resubmitted ${counted(count, 'payment', 'payments')} between clusters`);
}

/** Another operator, who did not see the lost payment, may have entered the same transfer with another reference. */
function mayRepeat(newer: Payment, lost: Payment): boolean {
  return (
    newer.isToLeft === lost.isToLeft &&
    newer.micros === lost.micros &&
    newer.enteredWallUs > lost.enteredWallUs
  );
}

function describeRepeat({ cluster, currency }: SettlementReport, lost: Payment, newer: Payment): string {
  const amount = `${decimalOf(lost.micros)}${currency}`;
  const commandFor = ({ reference }: Payment): string =>
    `watershed ledger settle ${quoteForShell(cluster)} ${amount} --reference ${quoteForShell(reference)}`;
  const day = new Date(lost.wallUs / 1_000).toISOString().slice(0, 10);
  return `a restore lost the payment of ${amount} from ${cluster} on ${day}. It does not count yet, because a newer payment of that amount may repeat it. If both should count, run \`${commandFor(lost)} --on ${day}\`. If not, run \`${commandFor(newer)} --reverse\`, and the lost one takes its place`;
}
