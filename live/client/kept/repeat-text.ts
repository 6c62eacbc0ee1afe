/** What an operator reads about the lost entries that a key folder holds back. */
import { entriesOf, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import type { LiveIds } from '../../base/identity.ts';
import { formatAmount } from '../amount-text.ts';
import type { BankEntry } from '../repeated-payments.ts';
import type { Repeat } from './kept-repeats.ts';

/** Describes a pair, and gives the commands that answer it. `memos` supply the account's name. */
export function describeRepeat(
  ids: LiveIds,
  { name, lost, newer, answer }: Repeat,
  isReversed: boolean,
  memos: readonly LedgerDocument[],
): string {
  const what = `${lost.kind === 'payment' ? 'payment' : 'expense'} of ${formatAmount(lost.micros, '')}`;
  const held = `a restore lost the ${what} for ${partyOf(ids, lost, memos)} (${detailsOf(ids, lost)})`;
  const count = `\`watershed ledger resubmit ${name.slice(0, 8)}\``;
  const other = detailsOf(ids, newer);
  if (isReversed)
    return `${held}, and the newer entry for it is reversed (${other}), so neither counts. If the money was paid, run ${count}. If not, add --drop to that command`;
  if (answer === 'same')
    return `${held}. It was entered again (${other}), and counts once. If these were two transfers, run ${count}`;
  return `${held}. It does not count yet, because a newer entry may be the same transfer (${other}). If the bank statement shows two transfers, run ${count}. If it shows one, add --drop to that command`;
}

function partyOf(ids: LiveIds, entry: BankEntry, memos: readonly LedgerDocument[]): string {
  if (entry.kind === 'spending' && entry.subscriber === null) return `"${entry.payee}"`;
  const id = ids.idOf(entry.subscriber!);
  const names = entriesOf(memos, 'name').filter(({ account }) => account === id);
  const name = names.toSorted((left, right) => left.wallUs - right.wallUs).at(-1)?.name;
  return name ? `${name}, ${id.slice(0, 8)}` : id.slice(0, 8);
}

function detailsOf(ids: LiveIds, entry: BankEntry): string {
  const day = new Date(entry.wallUs / 1_000).toISOString().slice(0, 10);
  const reference = entry.reference === '' ? 'no reference' : `reference "${entry.reference}"`;
  return `entry ${nameOfDocument(ids, entry).slice(0, 8)}, ${day}, ${reference}`;
}
