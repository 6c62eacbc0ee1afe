/** The ledger entries in an operator's key folder. */
import {
  entriesOf,
  ledgerDocumentShape,
  type LedgerDocument,
} from '../../../core/economy/ledger/documents.ts';
import { isClearing } from '../../../core/economy/ledger/kept-entries.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import type { LiveIds } from '../../base/identity.ts';
import { toJson } from '../../base/json-shape.ts';
import type { NamedEntry } from '../../base/name-sums.ts';
import { KeptLines } from './kept-lines.ts';

export function keptLedgerOf(folder: string, genesis: string): KeptLines {
  return new KeptLines(folder, genesis, 'entries.jsonl');
}

export function namedEntryOf(ids: LiveIds, document: LedgerDocument): NamedEntry {
  const entry = toJson(ledgerDocumentShape, document, (peer) => ids.idOf(peer));
  return { name: nameOfDocument(ids, document), entry };
}

/**
 * Returns the memos whose names a later clearing covers. A node reports most of them itself, but not those that it has
 * lost.
 */
export function findClearedMemos(memos: readonly LedgerDocument[]): LedgerDocument[] {
  const names = entriesOf(memos, 'name');
  const byAccount = new Map<string, number>();
  for (const { account, wallUs } of names.filter(isClearing)) raise(byAccount, account, wallUs);
  const cleared = names.filter((one) => !isClearing(one) && one.wallUs < (byAccount.get(one.account) ?? 0));
  const byName = new Map<string, number>();
  for (const { account, name } of cleared) raise(byName, name, byAccount.get(account)!);
  const invitations = entriesOf(memos, 'invitation');
  return [...cleared, ...invitations.filter(({ invitee, wallUs }) => wallUs < (byName.get(invitee) ?? 0))];
}

function raise(dates: Map<string, number>, key: string, wallUs: number): void {
  dates.set(key, Math.max(wallUs, dates.get(key) ?? 0));
}
