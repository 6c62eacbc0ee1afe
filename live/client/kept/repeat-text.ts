/** What an operator reads about the lost entries that a key folder holds back. */
import { entriesOf, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import type { LiveIds } from '../../base/identity.ts';
import { formatAmount } from '../amount-text.ts';
import type { MoneyEntry, Repeat } from './kept-repeats.ts';

/** Describes a pair, and gives the commands that answer it. `memos` supply the accounts' names. */
export function describeRepeat(
  ids: LiveIds,
  { name, lost, newer }: Repeat,
  isReversed: boolean,
  memos: readonly LedgerDocument[],
): string {
  const held = `a restore lost the ${describeEntry(ids, lost, memos)}`;
  const other = describeEntry(ids, newer, memos);
  const count = `\`watershed ledger resubmit ${name.slice(0, 8)}\``;
  return isReversed
    ? `${held}. The newer ${other} is reversed, so neither counts. If the lost one should count, run ${count}. If not, add --drop to that command`
    : `${held}. It does not count yet, because the newer ${other} may repeat it. If both should count, run ${count}. If not, add --drop to that command`;
}

function describeEntry(ids: LiveIds, entry: MoneyEntry, memos: readonly LedgerDocument[]): string {
  const day = new Date(entry.wallUs / 1_000).toISOString().slice(0, 10);
  const text = entry.kind === 'refund' ? entry.reason : entry.reference;
  const details = [
    `entry ${nameOfDocument(ids, entry).slice(0, 8)}`,
    day,
    ...(text === '' ? [] : [`"${text}"`]),
  ];
  return `${nounOf(entry)} of ${formatAmount(entry.micros, '')} for ${partyOf(ids, entry, memos)} (${details.join(', ')})`;
}

function nounOf(entry: MoneyEntry): string {
  if (entry.kind === 'refund') return entry.to === null ? 'refund' : 'transfer';
  return entry.kind === 'payment' ? 'payment' : 'expense';
}

function partyOf(ids: LiveIds, entry: MoneyEntry, memos: readonly LedgerDocument[]): string {
  if (entry.kind === 'spending' && entry.subscriber === null) return `"${entry.payee}"`;
  const id = ids.idOf(entry.subscriber!);
  const names = entriesOf(memos, 'name').filter(({ account }) => account === id);
  const name = names.toSorted((left, right) => left.wallUs - right.wallUs).at(-1)?.name;
  return name ? `${name}, ${id.slice(0, 8)}` : id.slice(0, 8);
}
