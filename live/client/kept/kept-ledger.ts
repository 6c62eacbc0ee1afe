/**
 * The ledger entries in an operator's key folder, one per line. A torn line is skipped, and the next comparison with a
 * node replaces it. The file is rewritten only to drop cleared names.
 */
import { appendFileSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  entriesOf,
  ledgerDocumentShape,
  type LedgerDocument,
} from '../../../core/economy/ledger/documents.ts';
import { isClearing } from '../../../core/economy/ledger/kept-entries.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import { syncFile, syncFolder, writeDurably } from '../../base/durable-file.ts';
import type { LiveIds } from '../../base/identity.ts';
import { formatJsonLines, parseJsonLines } from '../../base/json-lines.ts';
import { toJson } from '../../base/json-shape.ts';
import type { NamedEntry } from '../../base/name-sums.ts';
import { changeKeptFile, FILE_MODE, keptFileOf, readKeptFile } from './kept-folder.ts';

const ENTRIES_FILE = 'entries.jsonl';
const HASH = /^[0-9a-f]{64}$/;

export class KeptLedger {
  private readonly path: string;

  constructor(folder: string, genesis: string) {
    this.path = keptFileOf(folder, genesis, ENTRIES_FILE);
  }

  /** Returns the entries as JSON, by hash. */
  read(): Map<string, unknown> {
    const lines = parseJsonLines(readKeptFile(this.path) ?? '');
    return new Map(
      lines.flatMap(({ name, entry }) => (HASH.test(String(name)) ? [[String(name), entry]] : [])),
    );
  }

  add(entries: readonly NamedEntry[]): void {
    if (entries.length === 0) return;
    changeKeptFile(this.path, () => {
      appendFileSync(this.path, formatJsonLines(entries), { mode: FILE_MODE });
      syncFile(this.path);
      syncFolder(dirname(this.path));
    });
  }

  drop(names: ReadonlySet<string>): void {
    if (names.size === 0) return;
    changeKeptFile(this.path, () => {
      const left = [...this.read()].flatMap(([name, entry]) => (names.has(name) ? [] : [{ name, entry }]));
      writeDurably(this.path, formatJsonLines(left), FILE_MODE);
    });
  }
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
