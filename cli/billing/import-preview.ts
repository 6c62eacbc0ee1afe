/** Prints how the columns and rows of a bank statement were read. */
import { append } from '../../core/kernel/lists.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { listed, quoted } from '../../formats/csv/data-error.ts';
import { clip, COLUMNS, escapeControls, printLine, alignLeft, widthOf } from '../terminal/lines.ts';
import { labelOf, type NamedAccounts } from './account-names.ts';
import type { Column } from './bank-columns.ts';
import type { Statement } from './bank-statement.ts';
import { formatDay, type PlannedRow } from './import-plan.ts';

const MAX_TEXT_LENGTH = 400;
const TITLES = { new: 'New', flagged: 'Flagged', doubtful: 'Already imported, but worth checking' };

/** Prints a table with sample values if the columns need confirming, and otherwise only their names. */
export function printColumns({ layout: { columns, doubt } }: Statement): void {
  const isRead = ({ role }: Column): boolean => role !== null && role !== 'ignore';
  if (doubt === '') {
    const read = columns.filter(isRead).map(({ label, role }) => `${quoted(label)} (${role})`);
    const unread = columns.filter((column) => !isRead(column)).map(({ label }) => label);
    printLine(`Columns read: ${read.join(', ')}`);
    if (unread.length > 0) printLine(`Columns not read: ${listed(unread, Infinity)}`);
    return;
  }
  printLine('Columns to confirm:');
  const labels = columns.map(({ label }) => clip(escapeControls(label), 34));
  const width = widthOf(labels);
  for (const [i, column] of columns.entries()) {
    const role = isRead(column) ? column.role! : 'not read';
    const samples = escapeControls(listed(column.values, 3)) || '(empty)';
    printLine(
      clip(
        `${String(i + 1).padStart(4)}  ${alignLeft(labels[i], width)}  ${role.padEnd(9)}  ${samples}`,
        COLUMNS,
      ),
    );
  }
}

export function printRows(accounts: NamedAccounts, rows: readonly PlannedRow[]): void {
  for (const [state, title] of Object.entries(TITLES)) {
    const some = rows.filter((row) => row.state === state);
    if (some.length > 0) printLine(`${title}:`);
    for (const row of some) printRow(accounts, row, String(rows.at(-1)!.line).length);
  }
  const groups = new Map<string, number[]>();
  for (const { state, reasons, line } of rows) {
    if (state === 'known') append(groups, 'Already imported', line);
    if (state === 'reversed') append(groups, 'Imported and then reversed, so not entered again', line);
    if (state === 'ignored') append(groups, `Ignored (${reasons[0]})`, line);
  }
  for (const [title, lines] of groups) printLine(`${title}: ${formatLines(lines)}`);
}

function printRow(accounts: NamedAccounts, row: PlannedRow, lineWidth: number): void {
  const show = (text: string): string =>
    `"${escapeControls(clip(text.replace(/\s+/g, ' '), MAX_TEXT_LENGTH))}"`;
  const place = `  line ${String(row.line).padEnd(lineWidth)}`;
  if ('micros' in row && !Number.isNaN(row.micros + row.wallUs)) {
    const account = 'terms' in row && row.terms ? `  ${labelOf(accounts, row.terms.subscriber)}` : '';
    printLine(`${place}  ${formatDay(row.wallUs)}  ${formatAmount(row.micros, '').padStart(8)}${account}`);
    const payer = row.payer && `${row.micros > 0 ? 'from' : 'to'} ${show(row.payer)}`;
    const text = row.text && `text ${show(row.text)}`;
    if (payer || text) printLine(`    ${[payer, text].filter(Boolean).join(', ')}`);
  } else printLine(`${place}  ${show(row.cells.filter(Boolean).join(' | '))}`);
  for (const reason of row.reasons)
    printLine(`    - ${row.state === 'new' ? 'accepted: ' : ''}${escapeControls(reason)}`);
}

/** Formats ascending line numbers, e.g. `lines 2-5, 9`. */
function formatLines(lines: readonly number[]): string {
  const parts = lines.map((line, i) =>
    lines[i - 1] !== line - 1 ? `, ${line}` : lines[i + 1] === line + 1 ? '' : `-${line}`,
  );
  return (lines.length === 1 ? 'line' : 'lines') + parts.join('').slice(1);
}
