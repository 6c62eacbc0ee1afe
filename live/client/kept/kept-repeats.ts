/**
 * The lost payments and expenses that a newer entry may repeat. Only the bank statement tells whether two such entries
 * are one transfer, so the folder holds the lost one back until its operator answers.
 */
import { entriesOf, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import type { LiveIds } from '../../base/identity.ts';
import { fieldsOf } from '../../base/json-shape.ts';
import { readLedgerDocument } from '../ledger-client.ts';
import { isBankEntry, isSameTransfer, mayBeSameTransfer, type BankEntry } from '../repeated-payments.ts';
import { keptLedgerOf, namedEntryOf } from './kept-ledger.ts';
import { KeptLines } from './kept-lines.ts';

const REPEATS_FILE = 'repeated.jsonl';

export interface Repeat {
  /** The hash of the lost entry. */
  readonly name: string;
  readonly lost: BankEntry;
  readonly newer: BankEntry;
  /** `same`: one transfer, which counts as the newer entry. `void`: neither counts. Null until that is known. */
  readonly answer: 'same' | 'void' | null;
}

/** Pairs lost entries with the new entries that may repeat them, the certain pairs first. Reversed entries are left out. */
export function findRepeats(
  ids: LiveIds,
  lost: readonly LedgerDocument[],
  added: readonly LedgerDocument[],
): Repeat[] {
  const reversed = new Set(entriesOf([...lost, ...added], 'reversal').map(({ entry }) => entry));
  const inForce = (documents: readonly LedgerDocument[]): Set<BankEntry> =>
    new Set(documents.filter(isBankEntry).filter((one) => !reversed.has(nameOfDocument(ids, one))));
  const unpairedLost = inForce(lost);
  const unpairedNew = inForce(added);
  const pair = (matches: typeof isSameTransfer, answer: Repeat['answer']): Repeat[] =>
    [...unpairedLost].flatMap((entry) => {
      const newer = [...unpairedNew].find((one) => matches(one, entry));
      if (newer === undefined) return [];
      unpairedLost.delete(entry);
      unpairedNew.delete(newer);
      return [{ name: nameOfDocument(ids, entry), lost: entry, newer, answer }];
    });
  return [...pair(isSameTransfer, 'same'), ...pair(mayBeSameTransfer, null)];
}

export class KeptRepeats {
  private readonly ids: LiveIds;
  private readonly file: KeptLines;
  private readonly ledger: KeptLines;

  constructor(folder: string, genesis: string, ids: LiveIds) {
    this.ids = ids;
    this.file = new KeptLines(folder, genesis, REPEATS_FILE);
    this.ledger = keptLedgerOf(folder, genesis);
  }

  read(): Repeat[] {
    const parse = (json: unknown): BankEntry => readLedgerDocument(json, this.ids, REPEATS_FILE) as BankEntry;
    return [...this.file.read()].map(([name, line]) => {
      const { lost, newer, answer } = fieldsOf(line, REPEATS_FILE);
      return { name, lost: parse(lost), newer: parse(newer), answer: answer as Repeat['answer'] };
    });
  }

  /** Stores these pairs or their new answers, and takes their lost entries out of those that the folder resubmits. */
  hold(repeats: readonly Repeat[]): void {
    const jsonOf = (entry: BankEntry): unknown => namedEntryOf(this.ids, entry).entry;
    this.file.add(
      repeats.map(({ name, lost, newer, answer }) => ({
        name,
        entry: { lost: jsonOf(lost), newer: jsonOf(newer), answer },
      })),
    );
    this.ledger.drop(new Set(repeats.map(({ name }) => name)));
  }

  /** Forgets pairs whose lost entries the cluster has again. */
  forget(repeats: readonly Repeat[]): void {
    this.file.drop(new Set(repeats.map(({ name }) => name)));
  }
}
