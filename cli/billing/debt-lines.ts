/** Prints the account with another cluster for `watershed ledger settle`. */
import { listStanding, type Payment } from '../../core/economy/settlement/payments.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import type { EntryReport, SettlementReport } from '../../live/http/economy/settlement-report.ts';
import { formatTime } from '../governance/format.ts';
import { findPossibleRepeats } from './cluster-payments.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';

export function describeBalance({ cluster, currency, outstandingMicros }: SettlementReport): string {
  const name = escapeControls(cluster);
  const amount = formatAmount(Math.abs(outstandingMicros), currency);
  if (outstandingMicros === 0) return `There are no open debts with ${name} in ${currency}.`;
  return outstandingMicros > 0 ? `${name} owes ${amount} net.` : `We owe ${name} ${amount} net.`;
}

export function printAccount(report: SettlementReport, nowUs: number): void {
  const { currency, disputed, running, arrears, notice } = report;
  const amountOf = (micros: number): string => formatAmount(micros, currency);
  printLine(`\n${describeBalance(report)}`);
  for (const { micros, wallUs } of listOpenDebts(report)) {
    const origin =
      wallUs === null
        ? 'paid beyond the signed statements; if both clusters were restored from backups, some may be lost'
        : `for the period ending ${formatTime(wallUs, nowUs)}`;
    printLine(`  ${amountOf(micros)} ${origin}`);
  }
  const last = listStanding(report.payments).at(-1);
  if (last !== undefined) {
    const note = last.reference === '' ? '' : ` (${escapeControls(last.reference)})`;
    printLine(`  ${payerOf(report, last)} paid last at ${formatTime(last.wallUs, nowUs)}${note}`);
  }
  for (const [first, second] of findPossibleRepeats(report, nowUs)) {
    const references = [first, second].map(({ reference }) => `"${escapeControls(reference)}"`).join(' and ');
    printLine(
      `  the payments ${references} of ${amountOf(first.micros)} both count; if they are one transfer, undo one with --reverse`,
    );
  }
  if (disputed.givenMicros > 0)
    printLine(
      `  disputed: that cluster has no record of ${amountOf(disputed.givenMicros)} of usage that we served`,
    );
  if (disputed.takenMicros > 0)
    printLine(`  disputed: we have no record of ${amountOf(disputed.takenMicros)} of usage that it served`);
  const both = `${amountOf(running.givenMicros)} and used ${amountOf(running.takenMicros)}`;
  printLine(`  since the last statement, we served ${both}`);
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
  if (report.entries !== undefined) printEntries(report, report.entries, nowUs);
}

/** Divides the net amount among the debtor's newest statements, because payments and set-offs clear the oldest first. */
function listOpenDebts({
  statements,
  outstandingMicros,
}: SettlementReport): { micros: number; wallUs: number | null }[] {
  let rest = Math.abs(outstandingMicros);
  const debts = statements.toReversed().flatMap(({ givenMicros, takenMicros, wallUs }) => {
    const micros = Math.min(rest, (givenMicros - takenMicros) * Math.sign(outstandingMicros));
    if (micros <= 0) return [];
    rest -= micros;
    return [{ micros, wallUs }];
  });
  return rest === 0 ? debts.reverse() : [...debts.reverse(), { micros: rest, wallUs: null }];
}

function payerOf({ isLeft }: SettlementReport, { isToLeft }: Payment): string {
  return isToLeft === isLeft ? 'that cluster' : 'we';
}

function printEntries(report: SettlementReport, entries: readonly EntryReport[], nowUs: number): void {
  const { currency, statements, payments } = report;
  const printGroup = (title: string, group: readonly EntryReport[]): void => {
    printLine(`\n  ${title}`);
    for (const { id, time, isGiven, micros } of group) {
      const what = `${isGiven ? 'served' : 'used  '} ${formatAmount(micros, currency)}`;
      const when = time?.slice(0, 19).replace('T', ' ') ?? '';
      printLine(`    ${escapeControls(id)} ${what}  ${when}`.trimEnd());
    }
  };
  for (const { number, wallUs, givenMicros, takenMicros } of statements) {
    const group = entries.filter(({ statement }) => statement === number);
    const sums = `we served ${formatAmount(givenMicros, currency)} and used ${formatAmount(takenMicros, currency)}`;
    const gone =
      group.length === 0 && givenMicros + takenMicros > 0 ? '; its entries are no longer stored' : '';
    printGroup(`Statement ${number}, until ${formatTime(wallUs, nowUs)}: ${sums}${gone}`, group);
  }
  for (const [state, title] of [
    ['signed', 'For the next statement'],
    ['disputed', 'Disputed'],
  ]) {
    const group = entries.filter((one) => one.state === state);
    if (group.length > 0) printGroup(title!, group);
  }
  if (payments.length > 0) printLine('\n  Payments');
  for (const payment of payments) {
    const { isReversal, micros, wallUs, reference } = payment;
    const what = `${isReversal ? 'reversed: ' : ''}${payerOf(report, payment)} paid ${formatAmount(micros, currency)}`;
    printLine(`    ${formatTime(wallUs, nowUs)}  ${what}  ${escapeControls(reference)}`.trimEnd());
  }
}
