/** Prints the account with another cluster for `watershed ledger settle`. */
import { formatAmount } from '../../live/client/amount-text.ts';
import type { EntryReport, SettlementReport } from '../../live/http/economy/settlement-report.ts';
import { formatTime } from '../governance/format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';

export function printAccount(report: SettlementReport, nowUs: number): void {
  const { cluster, currency, outstandingMicros, disputed, running, arrears, notice } = report;
  const amountOf = (micros: number): string => formatAmount(Math.abs(micros), currency);
  const verb = outstandingMicros > 0 ? 'owes' : 'is owed';
  const net = outstandingMicros === 0 ? ': no open debts' : ` ${verb} ${amountOf(outstandingMicros)} net`;
  printLine(`\n${escapeControls(cluster)}${net}`);
  for (const { micros, wallUs } of listOpenDebts(report))
    printLine(`  ${verb} ${amountOf(micros)} for the period ending ${formatTime(wallUs, nowUs)}`);
  const last = report.payments.findLast(({ isReversal }) => !isReversal);
  if (last !== undefined && report.statements.some(({ paidMicros }) => paidMicros > 0)) {
    const note = last.reference === '' ? '' : ` (${escapeControls(last.reference)})`;
    const did = last.isToLeft === report.isLeft ? 'paid' : 'was paid';
    printLine(`  ${did} last at ${formatTime(last.wallUs, nowUs)}${note}`);
  }
  if (disputed.givenMicros > 0)
    printLine(
      `  disputed: that cluster has no record of ${amountOf(disputed.givenMicros)} of usage that we served`,
    );
  if (disputed.takenMicros > 0)
    printLine(`  disputed: we have no record of ${amountOf(disputed.takenMicros)} of usage that it served`);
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
  if (report.entries !== undefined) printEntries(report, report.entries, nowUs);
}

/** Divides the net amount among the debtor's newest statements, because payments and set-offs clear the oldest first. */
function listOpenDebts({
  statements,
  outstandingMicros,
}: SettlementReport): { micros: number; wallUs: number }[] {
  let rest = Math.abs(outstandingMicros);
  const debts = statements.toReversed().flatMap(({ givenMicros, takenMicros, wallUs }) => {
    const micros = Math.min(rest, (givenMicros - takenMicros) * Math.sign(outstandingMicros));
    if (micros <= 0) return [];
    rest -= micros;
    return [{ micros, wallUs }];
  });
  return debts.reverse();
}

function printEntries(report: SettlementReport, entries: readonly EntryReport[], nowUs: number): void {
  const { currency, statements, payments, isLeft } = report;
  const printGroup = (title: string, group: readonly EntryReport[]): void => {
    printLine(`\n  ${title}`);
    for (const { id, time, isGiven, micros } of group) {
      const did = isGiven ? 'used  ' : 'served';
      printLine(
        `    ${escapeControls(id)}  ${did}  ${formatAmount(micros, currency)}  ${time ?? ''}`.trimEnd(),
      );
    }
  };
  for (const { number, wallUs, givenMicros, takenMicros } of statements) {
    const group = entries.filter(({ statement }) => statement === number);
    const sums = `used ${formatAmount(givenMicros, currency)}, served ${formatAmount(takenMicros, currency)}`;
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
  for (const { isToLeft, isReversal, micros, wallUs, reference } of payments) {
    const amount = formatAmount(isReversal ? -micros : micros, currency);
    const did = isToLeft === isLeft ? 'paid' : 'was paid';
    printLine(`    ${formatTime(wallUs, nowUs)}  ${did} ${amount}  ${escapeControls(reference)}`.trimEnd());
  }
}
