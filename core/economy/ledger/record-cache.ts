import type { Pure } from '../../kernel/peers.ts';
import type { DecidedTariffs } from '../../schema/config.ts';
import type { LedgerDocument } from './documents.ts';
import { collectRecords, withDocuments, type Records } from './records.ts';

/** An immutable linked list of documents, newest first. */
interface Backlog {
  readonly document: LedgerDocument;
  readonly older: Backlog | null;
}

/**
 * The sorted records of a node's ledger. Records are immutable, so adding to them copies them. New entries therefore
 * wait in a backlog until the records are read, and a burst of payments costs one copy.
 */
export interface RecordCache {
  /** The governance decisions from which the tariffs' start times were computed. */
  readonly decided: DecidedTariffs | null;
  /** The records without the backlog. Their `tariffs` and `reversed` are always complete. */
  readonly records: Records;
  readonly backlog: Backlog | null;
  /** The totals of all payments and of all spending, including the backlog and excluding reversed entries. */
  readonly paidMicros: number;
  readonly spentMicros: number;
}

export function buildCache(
  pure: Pure,
  documents: Iterable<LedgerDocument>,
  decided: DecidedTariffs | null,
): RecordCache {
  const records = collectRecords(pure, documents, [], decided);
  const [paidMicros, spentMicros] = [records.payments, records.spendings].map((entries) =>
    entries.reduce((sum, { micros }) => sum + micros, 0),
  );
  return { decided, records, backlog: null, paidMicros, spentMicros };
}

/** Adds an entry, which must be neither a reversal, a measure nor reversed. */
export function withEntry(pure: Pure, cache: RecordCache, document: LedgerDocument): RecordCache {
  const { decided, records, backlog, paidMicros, spentMicros } = cache;
  if (document.kind === 'tariff')
    return { ...cache, records: withDocuments(pure, records, [document], decided) };
  return {
    decided,
    records,
    backlog: { document, older: backlog },
    paidMicros: paidMicros + (document.kind === 'payment' ? document.micros : 0),
    spentMicros: spentMicros + (document.kind === 'spending' ? document.micros : 0),
  };
}

/** Returns a cache whose records are complete. */
export function mergeBacklog(pure: Pure, cache: RecordCache): RecordCache {
  if (cache.backlog === null) return cache;
  const documents: LedgerDocument[] = [];
  for (let next: Backlog | null = cache.backlog; next !== null; next = next.older)
    documents.push(next.document);
  const records = withDocuments(pure, cache.records, documents.reverse(), cache.decided);
  return { ...cache, records, backlog: null };
}
