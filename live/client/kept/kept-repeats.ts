/**
 * The lost entries that a newer one may repeat, after an operator has resumed the bookkeeping without them. Only a person
 * can tell whether two such entries are one transfer, so the folder holds the lost one back until its operator answers.
 */
import { entriesOf, type LedgerDocument, type LedgerEntry } from '../../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import type { LiveIds } from '../../base/identity.ts';
import { fieldsOf } from '../../base/json-shape.ts';
import { readLedgerDocument } from '../ledger-client.ts';
import { isSameText } from '../name-matching.ts';
import { isSameDay } from '../repeated-payments.ts';
import { keptLedgerOf, namedEntryOf } from './kept-ledger.ts';
import { KeptLines } from './kept-lines.ts';

const REPEATS_FILE = 'repeated.jsonl';

/** A refund entry may also be a transfer. */
export type MoneyEntry = LedgerEntry<'payment'> | LedgerEntry<'spending'> | LedgerEntry<'refund'>;

export function isMoneyEntry(entry: Pick<LedgerDocument, 'kind'>): entry is MoneyEntry {
  return ['payment', 'spending', 'refund'].includes(entry.kind);
}

export interface Repeat {
  /** The hash of the lost entry. */
  readonly name: string;
  readonly lost: MoneyEntry;
  readonly newer: MoneyEntry;
  /** `same`: one transfer, which counts as the newer entry. `void`: neither counts. Null until that is known. */
  readonly answer: 'same' | 'void' | null;
}

/** Returns each lost entry that a new one may repeat. Reversed entries are left out. */
export function findRepeats(
  ids: LiveIds,
  lost: readonly LedgerDocument[],
  added: readonly LedgerDocument[],
): Repeat[] {
  const reversed = new Set(entriesOf([...lost, ...added], 'reversal').map(({ entry }) => entry));
  const inForce = (documents: readonly LedgerDocument[]): MoneyEntry[] =>
    documents.filter(
      (one): one is MoneyEntry => isMoneyEntry(one) && !reversed.has(nameOfDocument(ids, one)),
    );
  const candidates = inForce(added);
  return inForce(lost).flatMap((entry) => {
    const alike = candidates.filter((one) => mayRepeat(one, entry));
    const newer = alike.findLast((one) => one.subscriber === entry.subscriber) ?? alike.at(0);
    return newer === undefined
      ? []
      : [{ name: nameOfDocument(ids, entry), lost: entry, newer, answer: null }];
  });
}

/** A needless question costs less than a wrong balance, so dates, references and payees never rule a repeat out. */
function mayRepeat(newer: MoneyEntry, lost: MoneyEntry): boolean {
  if (newer.kind !== lost.kind) return false;
  const isSameAccount = newer.subscriber === lost.subscriber;
  // Two refunds of any amounts may have used the same credit.
  if (newer.kind === 'refund' || lost.kind === 'refund') return isSameAccount;
  if (newer.micros !== lost.micros) return false;
  // Two operators may have assigned one bank row to different members.
  return (
    isSameAccount ||
    isSameDay(newer, lost) ||
    (lost.reference !== '' && isSameText(newer.reference, lost.reference))
  );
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
    const parse = (json: unknown): MoneyEntry =>
      readLedgerDocument(json, this.ids, REPEATS_FILE) as MoneyEntry;
    return [...this.file.read()].map(([name, line]) => {
      const { lost, newer, answer } = fieldsOf(line, REPEATS_FILE);
      return { name, lost: parse(lost), newer: parse(newer), answer: answer as Repeat['answer'] };
    });
  }

  /** Stores these pairs or their new answers, and takes their lost entries out of those that the folder resubmits. */
  hold(repeats: readonly Repeat[]): void {
    const jsonOf = (entry: MoneyEntry): unknown => namedEntryOf(this.ids, entry).entry;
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
