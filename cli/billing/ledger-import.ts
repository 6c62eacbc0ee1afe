/** `watershed ledger import`: previews the payments in a CSV file, and enters them with --enter. */
import { statSync } from 'node:fs';
import { nameOfDocument } from '../../core/economy/ledger/records.ts';
import { MAX_PER_MESSAGE } from '../../core/economy/ledger/state.ts';
import { append } from '../../core/kernel/lists.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import { decodeCsv } from '../../sim/scenario/data/csv.ts';
import { DataError, listed, quoted } from '../../sim/scenario/data/data-error.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { readInput } from '../terminal/files.ts';
import { counted, escapeControls, printError, printLine, printNote } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { findSubscriber, labelOf } from './account-names.ts';
import { readStatement, type Statement, type StatementOptions } from './bank-statement.ts';
import { formatDay, planImport, type Choices, type PlannedRow } from './import-plan.ts';
import { requireMemos, withLedger, type Session } from './ledger-entry.ts';

interface ImportOptions extends ClusterOptions, StatementOptions {
  readonly enter?: boolean;
  readonly assign?: readonly string[];
  readonly accept?: readonly string[];
  readonly skip?: readonly string[];
}

const MAX_BYTES = 20_000_000;
/** A row takes up to two documents. */
const BATCH_ROWS = MAX_PER_MESSAGE / 2;
const PROGRESS_MS = 2_000;

export function importPayments(file: string, options: ImportOptions): Promise<number> {
  if (statSync(file).size > MAX_BYTES)
    throw new UsageError(`${file} is larger than 20 MB; export a shorter period`);
  return withLedger(options, async (session) => {
    requireMemos(session);
    const statement = readFile(session, file, options);
    const { skipped, ...choices } = readChoices(session, statement, options);
    const isKept = ({ line }: { line: number }): boolean => !skipped.has(line);
    const rows = planImport(session, statement.payments.filter(isKept), choices);
    const others = statement.others.filter(isKept);
    printLine(`Columns read: ${listed(statement.columns, 20)}`);
    printRows(session, rows, [
      ...others,
      ...[...skipped].map((line) => ({ line, state: 'ignored' as const, reason: '--skip' })),
    ]);
    const fresh = rows.filter(({ state }) => state === 'new');
    const flagged = [...rows, ...others].filter(({ state }) => state === 'flagged').length;
    const total = formatAmount(
      fresh.reduce((sum, { micros }) => sum + micros, 0),
      currencyOf(session.ledger),
    );
    const summary = `${counted(fresh.length, 'new payment')}, ${total} in total`;
    printLine();
    if (options.enter === true) await enterRows(session, fresh);
    printLine(
      options.enter === true
        ? `Entered ${summary}.`
        : `Preview: ${summary}.${fresh.length > 0 ? ' To enter, add --enter.' : ''}`,
    );
    if (flagged === 0) return 0;
    printLine(
      `${counted(flagged, 'flagged row is', 'flagged rows are')} left out. Decide with --assign LINE=ACCOUNT, --accept LINE or --skip LINE.`,
    );
    return options.enter === true ? 1 : 0;
  });
}

function readFile({ ledger }: Session, file: string, options: StatementOptions): Statement {
  const currency = currencyOf(ledger);
  if (currency === '')
    throw new UsageError('the cluster has no tariff yet; enter one with watershed ledger tariff');
  try {
    return readStatement(decodeCsv(readInput(file), file, printNote), currency, ledger.wallUs, options);
  } catch (error) {
    throw error instanceof DataError ? new UsageError(`${file}: ${error.message}`) : error;
  }
}

function readChoices(
  session: Session,
  { payments, others }: Statement,
  { assign = [], accept = [], skip = [] }: ImportOptions,
): Choices & { skipped: Set<number> } {
  const readLines = (option: string, text: string, rows: readonly { line: number }[] = payments): number[] =>
    text.split(',').flatMap((range) => {
      const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range.trim()) ?? [];
      if (first === undefined) throw new UsageError(`${option} ${text}: expected line numbers, e.g. 4,7-9`);
      const lines = rows
        .map(({ line }) => line)
        .filter((line) => line >= Number(first) && line <= Number(last));
      if (lines.length === 0)
        throw new UsageError(`${option} ${range}: the file has no readable incoming payment there`);
      return lines;
    });
  const pairs = assign.flatMap((text) => {
    const [, lines, who] = /^(.+?)=(.+)$/.exec(text) ?? [];
    if (who === undefined) throw new UsageError(`--assign ${text}: expected LINE=ACCOUNT, e.g. 7=Ann`);
    const peer = findSubscriber(session, who);
    return readLines('--assign', lines).map((line): [number, Peer] => [line, peer]);
  });
  const assigned = new Map(pairs);
  const accepted = new Set(accept.flatMap((text) => readLines('--accept', text)));
  const skipped = new Set(skip.flatMap((text) => readLines('--skip', text, [...payments, ...others])));
  const conflict =
    pairs.find(([line, peer]) => assigned.get(line) !== peer)?.[0] ??
    [...skipped].find((line) => assigned.has(line) || accepted.has(line));
  if (conflict !== undefined)
    throw new UsageError(`the options for line ${conflict} contradict each other; keep one`);
  return { assigned, accepted, skipped };
}

function printRows(session: Session, rows: readonly PlannedRow[], others: Statement['others']): void {
  const all = [...rows, ...others].sort((left, right) => left.line - right.line);
  for (const [state, title] of [
    ['new', 'New'],
    ['flagged', 'Flagged'],
  ]) {
    const some = all.filter((row) => row.state === state);
    if (some.length > 0) printLine(`${title}:`);
    for (const row of some) {
      const place = `  line ${String(row.line).padEnd(String(all.at(-1)!.line).length)}`;
      if ('micros' in row) {
        const who = row.terms
          ? labelOf(session, row.terms.subscriber)
          : quoted([row.payer, row.text].filter(Boolean).join(': '));
        printLine(`${place}  ${formatDay(row.wallUs)}  ${formatAmount(row.micros, '').padStart(8)}  ${who}`);
      }
      if (row.reason !== '') printLine(`${'micros' in row ? '  ' : place}  ${escapeControls(row.reason)}`);
    }
  }
  const groups = new Map<string, number[]>();
  for (const { state, reason, line } of all) {
    if (state === 'known') append(groups, 'Already imported', line);
    if (state === 'reversed') append(groups, 'Imported and then reversed, so not entered again', line);
    if (state === 'ignored') append(groups, `Ignored (${reason})`, line);
  }
  for (const [title, lines] of groups) printLine(`${title}: ${formatLines(lines)}`);
}

/** Formats ascending line numbers, e.g. `lines 2-5, 9`. */
function formatLines(lines: readonly number[]): string {
  const parts = lines.map((line, i) =>
    lines[i - 1] !== line - 1 ? `, ${line}` : lines[i + 1] === line + 1 ? '' : `-${line}`,
  );
  return (lines.length === 1 ? 'line' : 'lines') + parts.join('').slice(1);
}

async function enterRows({ treasurer, ids }: Session, rows: readonly PlannedRow[]): Promise<void> {
  let shownMs = performance.now();
  for (let done = 0; done < rows.length; done += BATCH_ROWS) {
    const progress = `${done} of ${counted(rows.length, 'payment')}`;
    if (performance.now() > shownMs + PROGRESS_MS) {
      printError(`Entered ${progress}…`);
      shownMs = performance.now();
    }
    const documents = rows.slice(done, done + BATCH_ROWS).flatMap(({ terms, isCertain, wallUs }) => {
      const payment = treasurer.sign(treasurer.draft('payment', terms!));
      return isCertain
        ? [payment]
        : [treasurer.signMemo('assignment', nameOfDocument(ids, payment), wallUs), payment];
    });
    await treasurer.bring(...documents).catch((error: unknown) => {
      throw error instanceof CallFailed
        ? new CallFailed(
            `${error.message}. At least ${progress} were entered; repeat the command for the rest`,
          )
        : error;
    });
  }
}
