/** `watershed ledger import`: previews the payments in a CSV file, and enters them with --enter. */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_PER_MESSAGE } from '../../core/economy/ledger/state.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import { DataError, quoted } from '../../formats/csv/data-error.ts';
import { keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { requireCompleteBooks } from './incomplete-books.ts';
import { readInput } from '../terminal/files.ts';
import { printError, printLine, printNote } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { decodeStatement } from './bank-formats.ts';
import { NO_ACCOUNT, RulesFile } from './bank-rules.ts';
import { readStatement, type Statement, type StatementOptions } from './bank-statement.ts';
import { draftBankRule, draftPayerRules, readChoices, type ChoiceOptions } from './import-choices.ts';
import { planImport, type PlannedPayment, formatDay, type PlannedRow } from './import-plan.ts';
import { printColumns, printRows } from './import-preview.ts';
import { withLedger, type Session } from './ledger-entry.ts';
import { PayerMatcher } from './payer-matching.ts';
import { printJson, type JsonOption } from '../terminal/json.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { counted } from '../../formats/quantity-text.ts';

interface ImportOptions extends ClusterOptions, StatementOptions, ChoiceOptions, JsonOption {
  readonly enter?: boolean;
  readonly rules?: string;
  readonly confirmColumns?: boolean;
  readonly remember?: readonly string[];
}

const RULES_FILE = 'bank-rules.yaml';
const MAX_BYTES = 20_000_000;
/** A row takes up to two documents. */
const BATCH_ROWS = MAX_PER_MESSAGE / 2;
const PROGRESS_MS = 2_000;

export function importPayments(file: string, options: ImportOptions): Promise<number> {
  if (statSync(file).size > MAX_BYTES)
    throw new UsageError(`${file} is larger than 20 MB; export a shorter period`);
  const { enter = false, confirmColumns = false, remember = [] } = options;
  const say = options.json ? printError : printLine;
  const isSaving = confirmColumns || remember.length > 0;
  if (options.rules !== undefined && !isSaving && !existsSync(options.rules))
    throw new UsageError(
      `--rules ${options.rules}: no such file; --confirm-columns or --remember creates it`,
    );
  return withLedger(options, async (session) => {
    const rules = new RulesFile(
      options.rules ?? join(keyFolder(options, session.log.genesis.cluster), RULES_FILE),
    );
    let statement = readFile(session, file, options, rules);
    if (confirmColumns) {
      rules.set(draftBankRule(statement, options));
      statement = { ...statement, layout: { ...statement.layout, doubt: '' } };
    }
    const choices = readChoices(session, statement, options);
    const payers = draftPayerRules(statement, new PayerMatcher(session, rules.payers), choices, remember);
    for (const rule of payers) rules.set(rule);
    const rows = planImport(session, statement, new PayerMatcher(session, rules.payers), choices);
    const ignored = rows.find(({ line, state }) => state === 'ignored' && choices.accepted.has(line));
    if (ignored !== undefined)
      throw new UsageError(`--accept ${ignored.line}: the payer is remembered as not a member; use --assign`);
    if (isSaving) rules.save();

    if (existsSync(rules.path)) say(`${isSaving ? 'Rules saved' : 'Rules'}: ${rules.path}`);
    for (const { payer, account } of payers)
      say(`  ${quoted(payer)} ${account === NO_ACCOUNT ? 'is not a member' : `pays for ${account}`}`);
    if (!options.json) {
      printColumns(statement);
      printRows(session, rows);
      printLine();
    }
    const fresh = rows.filter((row): row is PlannedPayment => row.state === 'new');
    const total = formatAmount(
      fresh.reduce((sum, { micros }) => sum + micros, 0),
      currencyOf(session.ledger),
    );
    const summary = `${counted(fresh.length, 'new payment')}, ${total} in total`;
    if (enter) await enterRows(session, fresh);
    if (options.json)
      printJson({
        isEntered: enter,
        currency: currencyOf(session.ledger),
        rows: rows.map((row) => rowToJson(session, row)),
      });
    say(
      enter
        ? `Entered ${summary}.`
        : `Preview: ${summary}.${fresh.length > 0 ? ' To enter, add --enter.' : ''}`,
    );
    const flagged = rows.filter(({ state }) => state === 'flagged').length;
    if (flagged === 0) return 0;
    say(`${counted(flagged, 'flagged row is', 'flagged rows are')} left out. ${describeRemedy(statement)}`);
    return enter ? 1 : 0;
  });
}

function rowToJson({ ids }: Session, row: PlannedRow): object {
  const { line, state, payer, text, reasons } = row;
  return {
    line,
    state,
    payer,
    text,
    date: 'wallUs' in row && !Number.isNaN(row.wallUs) ? formatDay(row.wallUs) : null,
    micros: 'micros' in row ? row.micros : null,
    accounts: 'candidates' in row ? row.candidates.map((peer) => ids.idOf(peer)) : [],
    reasons,
  };
}

function describeRemedy({ layout, outgoing }: Statement): string {
  if (layout.doubt === '')
    return 'Decide with --assign LINE=ACCOUNT, --accept LINE or --skip LINE. Add --remember LINE to apply a decision to all rows of that payer, now and later.';
  const warning = outgoing.length === 0 ? ' No row is read as outgoing.' : '';
  return `${layout.doubt}${warning} Check the columns above, and correct them with options such as --direction-column, --status-column and --name-column. Then add --confirm-columns, once for this bank.`;
}

function readFile(
  { ledger }: Session,
  file: string,
  options: StatementOptions,
  { banks }: RulesFile,
): Statement {
  const currency = currencyOf(ledger);
  if (currency === '')
    throw new UsageError('the cluster has no tariff yet; enter one with watershed ledger tariff');
  try {
    return readStatement(
      decodeStatement(readInput(file), file, printNote),
      currency,
      ledger.wallUs,
      options,
      banks,
    );
  } catch (error) {
    throw error instanceof DataError ? new UsageError(`${file}: ${error.message}`) : error;
  }
}

async function enterRows(session: Session, rows: readonly PlannedPayment[]): Promise<void> {
  const { treasurer, ids } = session;
  await requireCompleteBooks(session, { kind: 'payment' });
  let shownMs = performance.now();
  for (let done = 0; done < rows.length; done += BATCH_ROWS) {
    const progress = `${done} of ${counted(rows.length, 'payment')}`;
    if (performance.now() > shownMs + PROGRESS_MS) {
      printError(`Entered ${progress}…`);
      shownMs = performance.now();
    }
    const documents = rows.slice(done, done + BATCH_ROWS).flatMap(({ terms, basis, reasons, wallUs }) => {
      const payment = treasurer.sign(treasurer.draft({ kind: 'payment', ...terms! }));
      // The memo tells operators with other rules that the row alone did not determine this payment.
      return (basis === 'id' || basis === 'name') && reasons.length === 0
        ? [payment]
        : [
            treasurer.signMemo({ kind: 'assignment', payment: nameOfDocument(ids, payment), wallUs }),
            payment,
          ];
    });
    await treasurer.bring(...documents).catch((error: unknown) => {
      throw error instanceof CallFailed
        ? new CallFailed(
            `${error.message}. At least ${progress} were entered; repeat the command for the rest`,
            error,
          )
        : error;
    });
  }
}
