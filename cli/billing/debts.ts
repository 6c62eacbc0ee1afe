/** `watershed ledger settle`: shows the debts between a cluster and its peers, and records payments (R2-9). */
import { termsOfPayment } from '../../core/economy/settlement/payments.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import type { Remittance } from '../../core/economy/ledger/settlement-documents.ts';
import { LiveIds, readIdentity, signHash } from '../../live/base/identity.ts';
import { readAmount, formatAmount } from '../../live/client/amount-text.ts';
import {
  readSettlements,
  readSettlementsWithEntries,
  submitRemittance,
} from '../../live/client/settlement-client.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { keepPayment } from '../connection/key-folder.ts';
import { readBankLine, type BankOptions } from './bank-reference.ts';
import { confirmDestruction, type YesOption } from '../terminal/confirm.ts';
import { describeOverpayment, planPayment, planReversal } from './cluster-payments.ts';
import { describeBalance, printAccount } from './debt-lines.ts';
import { CHECK_BRIDGE, warnIfIncomplete } from './incomplete.ts';
import { requireUnpausedBooks } from './incomplete-books.ts';
import { formatTime } from '../governance/format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { isoTime, printJson, refuseJson, type JsonOption } from '../terminal/json.ts';

interface SettleOptions extends ClusterOptions, BankOptions, JsonOption, YesOption {
  readonly reverse?: boolean;
  readonly entries?: boolean;
}

/** With an amount, records a payment from the other cluster. Without one, prints the debts. */
export async function settleDebts(
  cluster: string | undefined,
  amount: string | undefined,
  options: SettleOptions,
): Promise<number> {
  if (amount === undefined && (options.reference ?? options.on ?? options.reverse) !== undefined)
    throw new UsageError('the amount is missing, e.g. watershed ledger settle CLUSTER 12.50EUR');
  if (amount !== undefined && options.entries === true)
    throw new UsageError('--entries cannot be used with an amount');
  if (amount !== undefined) refuseJson(options, 'an amount');
  const at = new ClusterClient(options);
  const ids = new LiveIds([]);
  const { url, log } = await at.read(ids);
  const own = log.genesis.cluster;
  const folder = keyFolder(options, own);
  const identity = readIdentity(folder);
  const bridges = at.nodesOf('bridge');
  const report = await (options.entries === true ? readSettlementsWithEntries : readSettlements)(
    bridges,
    identity,
  );
  const wallUs = report.wallMs * 1_000;
  const settlements = report.settlements.filter((one) => cluster === undefined || one.cluster === cluster);
  if (cluster !== undefined && settlements.length === 0) {
    const known = [...new Set(report.settlements.map((one) => one.cluster))].join(', ');
    const hint = known === '' ? 'only a peering with a price creates one' : `its accounts are with ${known}`;
    throw new UsageError(`${own} has no account with ${cluster}; ${report.incomplete ?? hint}`);
  }
  if (options.json) {
    printJson({ cluster: own, asOf: isoTime(wallUs), debts: settlements, incomplete: report.incomplete });
    return 0;
  }
  if (amount === undefined) {
    printLine(`Debts between ${escapeControls(own)} and its peers at ${formatTime(wallUs)}`);
    warnIfIncomplete(report, 'The figures', CHECK_BRIDGE);
    if (settlements.length === 0 && report.incomplete === null)
      printLine('There are no debts on record. They arise only from usage under a peering with a price.');
    for (const one of settlements) printAccount(one, wallUs);
    return 0;
  }
  // Two clusters have one account for each currency that their peerings have used.
  const settlement =
    settlements.find((one) => amount.toUpperCase().includes(one.currency)) ?? settlements[0]!;
  const { currency } = settlement;
  const micros = readAmount(amount, currency);
  const typed = { ...readBankLine(options, wallUs), micros, isDated: options.on !== undefined };
  const isReversal = options.reverse === true;
  warnIfIncomplete(report, 'The figures', CHECK_BRIDGE);
  const payment = (isReversal ? planReversal : planPayment)(settlement, typed, wallUs);
  if (!isReversal) await requireUnpausedBooks({ url, log, ids, folder });
  const overpayment = isReversal ? null : describeOverpayment(settlement, micros);
  if (overpayment !== null) await confirmDestruction({ description: [overpayment], yes: options.yes });
  const terms = termsOfPayment(settlement, payment);
  const signature = signHash(identity, nameOf(ids, 'remittance', terms));
  const remittance: Remittance = { ...terms, operator: ids.peerOf(identity.id), signature };
  await submitRemittance(bridges, identity, ids, remittance);
  keepPayment(folder, genesisHash(ids, log.genesis), ids, remittance);
  const what = isReversal ? 'reversed from the payments of' : 'received from';
  printLine(
    `${formatAmount(micros, currency)} ${what} ${escapeControls(settlement.cluster)}: entered in ${escapeControls(own)}.`,
  );
  const outstandingMicros = settlement.outstandingMicros + (isReversal ? micros : -micros);
  printLine(describeBalance({ ...settlement, outstandingMicros }));
  return 0;
}
