/** `watershed ledger accounts` and `ledger name`. */
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { isAccountClosure, subscriptionAt } from '../../core/economy/ledger/records.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import { formatTime, readDate } from '../../live/client/times.ts';
import { DAY_US } from '../../formats/csv/timestamps.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { alignColumns, COLUMNS, escapeControls, printError, printLine } from '../terminal/lines.ts';
import { UsageError, EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import { checkName, findSubscriber, labelOf } from './account-names.ts';
import { amountOf, toCsv } from './books.ts';
import { withLedger, type Session } from './ledger-entry.ts';
import { measuresInForce } from '../../core/economy/ledger/standing.ts';
import { entriesOf } from '../../core/economy/ledger/documents.ts';
import { counted } from '../../formats/quantity-text.ts';

interface AccountsOptions extends ClusterOptions {
  readonly asOf?: string;
  readonly csv?: string;
  readonly excel?: boolean;
  readonly json?: boolean;
  readonly force?: boolean;
}

/** The amounts are null if no gateway reported the account's charges. */
interface AccountRow {
  readonly id: string;
  readonly name: string;
  readonly state: 'open' | 'overdue' | 'closed' | 'not started';
  /** True if the account is locked now. */
  readonly isLocked: boolean;
  readonly balanceMicros: number | null;
  readonly overdueMicros: number | null;
}

export function listAccounts(options: AccountsOptions): Promise<number> {
  const { asOf, csv, excel = false, json = false, force } = options;
  if (excel && csv === undefined) throw new UsageError('--excel requires --csv FILE');
  if (csv !== undefined) checkOutput(csv, force);
  const startUs = asOf === undefined ? 0 : readDate(asOf);
  // A date without a time means the end of that day.
  const endUs =
    asOf === undefined ? Number.MAX_SAFE_INTEGER : startUs + (asOf.includes(':') ? 0 : DAY_US - 1);
  const list = async (session: Session): Promise<number> => {
    const { ledger } = session;
    if (startUs > ledger.wallUs) throw new UsageError(`--as-of ${asOf}: the date is in the future`);
    const wallUs = Math.min(endUs, ledger.wallUs);
    const currency = currencyOf(ledger);
    const accounts = rowsOf(session, wallUs).filter(
      ({ state, balanceMicros }) => asOf === undefined || state !== 'not started' || balanceMicros !== 0,
    );
    const unknown = accounts.filter(({ balanceMicros }) => balanceMicros === null).length;
    const gap =
      ledger.silent.length > 0
        ? `${ledger.silent.join(', ')} did not answer`
        : unknown > 0
          ? `no gateway reported the charges of ${counted(unknown, 'account')}; retry when all have caught up`
          : null;
    if (gap !== null) printError(`The balances may be incomplete: ${escapeControls(gap)}.`);
    const incomplete = gap ?? ledger.incomplete;
    if (csv !== undefined) {
      const rows = accounts.map(({ id, name, state, isLocked, balanceMicros, overdueMicros }) => [
        id,
        name,
        state,
        ...[balanceMicros, overdueMicros].map((micros) => (micros === null ? '' : amountOf(micros))),
        currency,
        String(isLocked),
      ]);
      writeOutput(
        csv,
        toCsv([['id', 'name', 'state', 'balance', 'overdue', 'currency', 'locked'], ...rows], excel),
        force,
      );
    }
    const subject = `${counted(accounts.length, 'account')} of ${escapeControls(ledger.cluster)} as of ${formatTime(wallUs, 0)}`;
    if (json)
      console.log(
        JSON.stringify({ asOf: new Date(wallUs / 1_000), currency, incomplete, accounts }, null, 1),
      );
    else if (csv !== undefined) printLine(`${subject} written to ${csv}`);
    else printAccounts(subject + (currency && `, in ${currency}`), accounts);
    return incomplete === null ? 0 : EXIT_TEMPORARY_FAILURE;
  };
  return withLedger(options, list, endUs);
}

export function rowsOf({ ledger, ids, names }: Session, wallUs: number): AccountRow[] {
  const records = ledger.records!;
  const credits = new Map<Peer | null, number>();
  for (const one of [...records.payments, ...records.spendings])
    if (one.wallUs <= wallUs) credits.set(one.subscriber, (credits.get(one.subscriber) ?? 0) + one.micros);
  for (const { from, to, micros } of records.refunds?.filter((one) => one.wallUs <= wallUs) ?? []) {
    credits.set(from, (credits.get(from) ?? 0) - micros);
    credits.set(to, (credits.get(to) ?? 0) + micros);
  }
  const rows = [...names].map(([peer, name]): AccountRow => {
    const id = ids.idOf(peer);
    const paid = credits.get(peer) ?? 0;
    const charges = ledger.charges.get(id);
    const late = (charges?.dueMicros ?? 0) - paid;
    const isOverdue = late >= minorUnitOf(currencyOf(ledger));
    const subscription = subscriptionAt(records, peer, wallUs);
    const isOpen = subscription !== null && !isAccountClosure(subscription);
    const hasStarted = records.subscriptions.get(peer)![0].fromWallUs <= wallUs;
    return {
      id,
      name,
      state: isOpen ? (isOverdue ? 'overdue' : 'open') : hasStarted ? 'closed' : 'not started',
      isLocked: measuresInForce(records, peer, 'lock').length > 0,
      balanceMicros: charges === undefined ? null : paid - charges.micros,
      overdueMicros: charges === undefined ? null : isOverdue ? late : 0,
    };
  });
  return rows.sort((left, right) => left.name.localeCompare(right.name) || left.id.localeCompare(right.id));
}

function printAccounts(title: string, accounts: readonly AccountRow[]): void {
  printLine(title);
  if (accounts.length === 0) return;
  const sumsOf = (some: readonly AccountRow[]): string[] =>
    (['balanceMicros', 'overdueMicros'] as const).map((key) => {
      const sum = some.reduce((total, one) => total + (one[key] ?? NaN), 0);
      return Number.isNaN(sum) ? 'unknown' : formatAmount(sum, '');
    });
  const rows = accounts.map((one) => [
    escapeControls(one.name) || '-',
    one.id.slice(0, 8),
    one.isLocked ? `${one.state}, locked` : one.state,
    ...sumsOf([one]),
  ]);
  const table = [
    ['Name', 'id', 'state', 'balance', 'overdue'],
    ...rows,
    ['Total', '', '', ...sumsOf(accounts)],
  ];
  for (const line of alignColumns(table, COLUMNS)) printLine(line);
}

export function nameAccount(who: string, name: string, options: ClusterOptions): Promise<number> {
  checkName(name);
  return withLedger(options, async (session) => {
    await setName(session, findSubscriber(session, who), name);
    if (name === '') printLine("Commands no longer show its earlier names, but the nodes' disks keep them.");
  });
}

export async function setName(session: Session, peer: Peer, name: string): Promise<void> {
  const { ledger, ids, names, treasurer } = session;
  // The latest name wins, also if the previous one was dated by a faster clock.
  const wallUs = Math.max(ledger.wallUs, (entriesOf(ledger.memos, 'name').at(-1)?.wallUs ?? 0) + 1);
  if (names.get(peer) !== name)
    await treasurer.bring(treasurer.signMemo({ kind: 'name', account: ids.idOf(peer), name, wallUs }));
  printLine(
    name === ''
      ? `${labelOf({ ids }, peer)} has no name now.`
      : `${labelOf(session, peer)} is now named ${escapeControls(name)}.`,
  );
}
