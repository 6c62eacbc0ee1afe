/** `watershed cluster export --members`: writes a month's real use as a table of members, and a scenario that reads it. */
import { basename, join, parse as parsePath } from 'node:path';
import { monthOf } from '../../core/economy/billing/calendar.ts';
import { findTariff } from '../../core/economy/ledger/tariffs.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { formatMonth, readMonth } from '../../live/base/months.ts';
import { AccountClient } from '../../live/client/account-client.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { currencyOf, type LedgerReport } from '../../live/client/ledger-client.ts';
import { readMonthlyUse } from '../../live/client/monthly-use.ts';
import {
  listCaveats,
  PERSONAL_DATA,
  writeMembersScenario,
  writeMembersTable,
} from '../../live/recording/members-export.ts';
import { withLedger } from '../billing/ledger-entry.ts';
import { keyFolder } from '../connection/cluster-client.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { CommandFailed, EXIT_TEMPORARY_FAILURE, UsageError } from '../terminal/usage.ts';
import type { ExportOptions } from './observe.ts';
import { counted } from '../../formats/quantity-text.ts';

const OWNER_ONLY = 0o600;

/** Returns 75 if a gateway may have records that the table lacks. */
export function exportMembers(file: string, options: ExportOptions): Promise<number> {
  const { dir, name, ext } = parsePath(file);
  if (ext.toLowerCase() === '.csv')
    throw new UsageError(`${file}: name the scenario, e.g. ${name}.yaml; the table is written beside it`);
  const table = join(dir, `${name}-members.csv`);
  for (const one of [file, table]) checkOutput(one, options.force);
  return withLedger(options, async ({ ledger, ids, gatewayUrls, parameters }) => {
    const month = chooseMonth(ledger, options.month);
    const monthText = formatMonth(ledger.billing, month);
    const client = new AccountClient(readIdentity(keyFolder(options, ledger.cluster)), gatewayUrls);
    const use = await readMonthlyUse(client, ids, ledger, month);
    if (use.accounts.length === 0)
      throw new CommandFailed(`no account has a bill for ${monthText}; choose another month with --month`);
    const pilot = { ledger, use, parameters };
    writeOutput(table, Buffer.from(writeMembersTable(use)), options.force, OWNER_ONLY);
    writeOutput(file, Buffer.from(writeMembersScenario(pilot, basename(table))), options.force);
    const requests = use.accounts.reduce((sum, one) => sum + one.requests, 0);
    const amount = (micros: number): string => formatAmount(micros, escapeControls(currencyOf(ledger)));
    printLine(
      `Wrote ${file} and ${table}: ${counted(use.accounts.length, 'member')} with ${counted(requests, 'request')} in ${monthText}. Their bills have ${amount(use.fixedMicros)} of fixed charges, and ${amount(use.requestMicros)} for requests.`,
    );
    for (const caveat of listCaveats(pilot)) printError(escapeControls(caveat));
    printLine(PERSONAL_DATA);
    if (use.incomplete !== null) {
      printError('When all gateways run, export again with --force.');
      return EXIT_TEMPORARY_FAILURE;
    }
    printLine(`Simulate it with: watershed run ${file}`);
    return 0;
  });
}

/** The default is the last month that has ended, or the current one if billing began in it. */
function chooseMonth({ billing, tariffs, wallUs }: LedgerReport, word: string | undefined): number {
  if (findTariff(tariffs, wallUs) === null)
    throw new CommandFailed(
      'no tariff is in force, so there are no bills to export; see watershed ledger tariff',
    );
  const first = monthOf(billing, tariffs[0]!.fromWallUs);
  const current = monthOf(billing, wallUs);
  if (word === undefined) return Math.max(first, current - 1);
  const month = readMonth(billing, word);
  if (month === null || month < first || month > current)
    throw new UsageError(
      `--month ${word}: expected a month from ${formatMonth(billing, first)} to ${formatMonth(billing, current)}`,
    );
  return month;
}
