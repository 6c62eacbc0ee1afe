/** `watershed ledger settle`: shows the debts between a cluster and its peers, and records payments (R2-9). */
import { isSameText } from '../../live/client/name-matching.ts';
import { REMITTANCE, REMITTANCE_RESULT } from '../../core/economy/settlement/remittances.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import type { Remittance } from '../../core/economy/ledger/settlement-documents.ts';
import { LiveIds, readIdentity, signHash, type Identity } from '../../live/base/identity.ts';
import { readAmount, formatAmount } from '../../live/client/amount-text.ts';
import { Caller, CallFailed } from '../../live/client/caller.ts';
import { readSettlements, transfersOf } from '../../live/client/settlement-client.ts';
import type { SettlementReport, StatementReport } from '../../live/http/economy/settlements-http.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { isSameDay, type BankLine } from '../../live/client/repeated-payments.ts';
import { checkLength, readBankLine, type BankOptions } from './bank-reference.ts';
import { warnIfIncomplete } from './incomplete.ts';
import { formatTime } from '../governance/format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { isoTime, printJson, refuseJson, type JsonOption } from '../terminal/json.ts';
import { explain } from '../../core/wording/reason.ts';

const UNMATCHED_USAGE =
  'Compare them with `watershed ledger settle` at the other cluster. A statement includes only usage that both clusters have on record, so the serving cluster is not paid for the rest.';

/** With an amount, records a payment from the other cluster. Without one, prints the debts. */
export async function settleDebts(
  cluster: string | undefined,
  amount: string | undefined,
  options: ClusterOptions & BankOptions & JsonOption & { readonly reverse?: boolean },
): Promise<number> {
  if (amount === undefined && (options.reference ?? options.on ?? options.reverse) !== undefined)
    throw new UsageError('the amount is missing, e.g. watershed ledger settle CLUSTER 12.50EUR');
  if (options.reverse === true && options.on !== undefined)
    throw new UsageError('--on cannot be used with --reverse, which keeps the date of the payment');
  if (amount !== undefined) refuseJson(options, 'an amount');
  const at = new ClusterClient(options);
  const ids = new LiveIds([]);
  const { log } = await at.read(ids);
  const own = log.genesis.cluster;
  const identity = readIdentity(keyFolder(options, own));
  const bridges = at.nodesOf('bridge');
  const report = await readSettlements(bridges, identity);
  const wallUs = report.wallMs * 1_000;
  const settlements = report.settlements.filter((one) => cluster === undefined || one.cluster === cluster);
  const incomplete = report.incomplete ?? null;
  if (cluster !== undefined && settlements.length === 0) {
    warnIfIncomplete({ incomplete }, 'The figures', UNMATCHED_USAGE);
    throw new UsageError(`${own} has no account with ${cluster}; only a peering with a price creates one`);
  }
  if (options.json) {
    const debts = settlements.map((one) => ({
      ...one,
      outstandingMicros: one.statements.reduce((sum, statement) => sum + outstandingOf(statement), 0),
    }));
    printJson({ cluster: own, asOf: isoTime(wallUs), debts, incomplete });
    return 0;
  }
  if (amount === undefined) {
    printLine(`Debts between ${escapeControls(own)} and its peers at ${formatTime(wallUs)}`);
    if (settlements.length === 0)
      printLine('There are no debts on record. They arise only from usage under a peering with a price.');
    for (const one of settlements) describeSettlement(one, wallUs);
    warnIfIncomplete({ incomplete }, 'The figures', UNMATCHED_USAGE);
    return 0;
  }
  // Two clusters have one account for each currency that their peerings have used.
  const settlement =
    settlements.find((one) => amount.toUpperCase().includes(one.currency)) ?? settlements[0]!;
  const { left, right, currency } = settlement;
  const came = readBankLine(options, wallUs);
  const micros = readAmount(amount, currency);
  const isReversal = options.reverse === true;
  if (!isReversal) checkPaymentIsNew(settlement, came, options.on !== undefined);
  const totals = isReversal
    ? reversePayment(settlement, micros, came.reference)
    : allocatePayment(settlement, micros).map(([number, total]) => {
        const { revision = null } = settlement.statements.find((one) => one.number === number)!;
        return { number, micros: total, revision, ...came };
      });
  const caller = await openFirst(bridges, identity, ids);
  try {
    for (const total of totals) {
      const terms = { left, right, currency, ...total };
      const signature = signHash(identity, nameOf(ids, 'remittance', terms));
      const remittance: Remittance = { ...terms, operator: ids.peerOf(identity.id), signature };
      const { fault: error } = await caller.ask(REMITTANCE, remittance, REMITTANCE_RESULT);
      if (error !== '') throw new CallFailed(`${caller.card.name} rejected the payment: ${explain(error)}`);
    }
  } finally {
    caller.close();
  }
  const what = isReversal ? 'reversed from the payments of' : 'received from';
  printLine(
    `${formatAmount(micros, currency)} ${what} ${escapeControls(settlement.cluster)}: entered in ${escapeControls(own)}.`,
  );
  return 0;
}

type Total = Pick<Remittance, 'number' | 'micros' | 'wallUs' | 'reference'> & { readonly revision: number };

/** Subtracts an amount from the statements' paid totals, newest first, and returns the new totals. */
export function reversePayment(
  { cluster, currency, statements }: SettlementReport,
  micros: number,
  note: string,
): Total[] {
  const reference = `reversal ${note}`.trim();
  checkLength('--reference', reference);
  const owed = statements.filter((one) => one.givenMicros > one.takenMicros);
  if (owed.some(({ lastPaid }) => isSameText(lastPaid?.reference ?? '', reference)))
    throw new UsageError(
      'this reversal is already entered, so nothing has changed. To reverse more, use a different --reference',
    );
  const paid = owed.reduce((sum, one) => sum + one.paidMicros, 0);
  if (micros === 0 || micros > paid)
    throw new UsageError(
      `only ${formatAmount(paid, currency)} from ${cluster} is entered; the amount to reverse must be positive and no larger`,
    );
  let left = micros;
  return owed.toReversed().flatMap(({ number, paidMicros, lastPaid, revision = 0 }) => {
    const part = Math.min(left, paidMicros);
    left -= part;
    if (part === 0) return [];
    return [
      { number, micros: paidMicros - part, revision: revision + 1, wallUs: lastPaid!.wallUs, reference },
    ];
  });
}

async function openFirst(
  [first, ...others]: readonly string[],
  identity: Identity,
  ids: LiveIds,
): Promise<Caller> {
  try {
    return await Caller.open(first!, identity, ids);
  } catch (error) {
    if (!(error instanceof CallFailed) || others.length === 0) throw error;
    return openFirst(others, identity, ids);
  }
}

/** Throws UsageError if the payment has already been recorded. */
export function checkPaymentIsNew(settlement: SettlementReport, came: BankLine, isDated: boolean): void {
  const known = transfersOf(settlement).find(
    (one) =>
      one.micros > 0 &&
      isSameText(one.reference, came.reference) &&
      (isSameDay(one, came) || (came.reference !== '' && !isDated)),
  );
  if (known !== undefined)
    throw new UsageError(
      `a payment with the same reference is already entered for ${formatTime(known.wallUs)}; for a new payment, use a different --reference`,
    );
}

/** Returns the amount that the other cluster still owes. It is negative if this cluster is the debtor. */
function outstandingOf({ givenMicros, takenMicros, paidMicros }: StatementReport): number {
  const debt = givenMicros - takenMicros;
  return debt - Math.sign(debt) * paidMicros;
}

/** Allocates a payment to open statements, oldest first. Returns the new total paid for each affected statement. */
export function allocatePayment(
  { cluster, currency, statements }: SettlementReport,
  micros: number,
): [number: number, micros: number][] {
  const owed = statements.filter((one) => outstandingOf(one) > 0);
  const all = owed.reduce((sum, one) => sum + outstandingOf(one), 0);
  if (micros === 0 || micros > all)
    throw new UsageError(
      `${cluster} owes ${formatAmount(all, currency)} under jointly signed statements; the payment must be positive and no larger`,
    );
  let left = micros;
  return owed.flatMap((one): [number, number][] => {
    const part = Math.min(left, outstandingOf(one));
    left -= part;
    return part === 0 ? [] : [[one.number, one.paidMicros + part]];
  });
}

function describeSettlement(report: SettlementReport, nowUs: number): void {
  const { cluster, currency, statements, disputed, running, arrears, notice } = report;
  const amountOf = (micros: number): string => formatAmount(micros, currency);
  printLine(`\n${escapeControls(cluster)}`);
  const open = statements.filter((one) => outstandingOf(one) !== 0);
  for (const one of open) {
    const owed = outstandingOf(one);
    const who = owed > 0 ? 'owes' : 'is owed';
    printLine(`  ${who} ${amountOf(Math.abs(owed))} for the period ending ${formatTime(one.wallUs, nowUs)}`);
  }
  if (open.length === 0) printLine('  no open debts');
  for (const { micros, wallUs, reference } of transfersOf(report).slice(-1)) {
    const note = reference === '' ? '' : ` (${escapeControls(reference)})`;
    printLine(`  ${micros > 0 ? 'paid' : 'was paid'} last at ${formatTime(wallUs, nowUs)}${note}`);
  }
  const { givenMicros, takenMicros } = disputed;
  if (givenMicros > 0)
    printLine(`  disputed: that cluster has no record of ${amountOf(givenMicros)} of usage that we served`);
  if (takenMicros > 0)
    printLine(`  disputed: that cluster has not billed ${amountOf(takenMicros)} of usage that it served`);
  const both = `${amountOf(running.givenMicros)} and served ${amountOf(running.takenMicros)}`;
  printLine(`  since the last statement, that cluster used ${both}`);
  const limit = ({ limitedWallUs }: { limitedWallUs: number }): string =>
    limitedWallUs <= nowUs ? 'until the debt is paid' : `from ${formatTime(limitedWallUs, nowUs)}`;
  if (arrears !== null)
    printLine(
      `  That cluster is ${amountOf(arrears.micros)} overdue, so we serve only its lifeline requests ${limit(arrears)}.`,
    );
  if (notice !== null)
    printLine(
      `  We are ${amountOf(notice.micros)} overdue, so that cluster serves only our lifeline requests ${limit(notice)}.`,
    );
}
