import { replyAddressShape } from '../../base/reply-address.ts';
import type { Step } from '../../feature/feature.ts';
import { GrowingMap } from '../../kernel/growing-map.ts';
import { nameSetOf, NO_NAMES, withName, type NameSet } from '../../kernel/name-set.ts';
import { enqueueGossip, gossipListShape } from '../../kernel/gossip-queue.ts';
import { derived, integer, list, record, shared, table, text, type Of } from '../../kernel/shape.ts';
import {
  documentId,
  ledgerDocumentShape,
  subscriptionShape,
  type LedgerDocument,
  entriesOf,
} from './documents.ts';
import { withEntry, type RecordCache } from './record-cache.ts';
import { reasonShape } from '../../wording/reason-shape.ts';
import { isMeasure } from './measures.ts';

export const MAX_PER_MESSAGE = 32;
/** Maximum submissions waiting for a disk write. */
export const MAX_WAITING = 64;

const waitingShape = record({
  to: replyAddressShape,
  faults: list(reasonShape(256), MAX_PER_MESSAGE),
  /** For each submitted document, its hash while the write is pending, otherwise ''. */
  names: list(text(128), MAX_PER_MESSAGE),
});

/** A node's ledger state. It is created when the first document arrives. */
export const ledgerShape = record({
  documents: table(documentId, shared(ledgerDocumentShape)),
  /** Hashes of documents with a pending write, by write id. */
  storing: table(integer, documentId),
  waiting: list(waitingShape, MAX_WAITING),
  /** Subscriptions from vouchers that are not on disk yet, by the id of their pending signature or write. */
  redeeming: table(integer, shared(subscriptionShape)),
  news: gossipListShape,
  /** Monotonic times of the next gossip and the next anti-entropy round. */
  nextPassUs: integer,
  nextRoundUs: integer,
  /** The comparisons with other members that have brought no document; see `hasComparedLedger`. */
  comparisons: integer,
  names: derived<NameSet | null>(),
  /** The hashes of all reversed entries, including entries that have not arrived yet. */
  reversedNames: derived<Set<string> | null>(),
  records: derived<RecordCache | null>(),
});
export type Ledger = Of<typeof ledgerShape>;
export type LedgerStep = Step<Ledger>;

export function ledgerOf(step: LedgerStep): Ledger {
  const { monoUs } = step.now;
  return (step.state ??= {
    documents: new GrowingMap(),
    storing: new Map(),
    waiting: [],
    redeeming: new Map(),
    news: [],
    nextPassUs: monoUs,
    nextRoundUs: monoUs,
    comparisons: 0,
    names: null,
    reversedNames: null,
    records: null,
  });
}

/** Adds a document, which must be new and valid, and persists it unless it is already on disk. */
export function putDocument(
  step: LedgerStep,
  name: string,
  document: LedgerDocument,
  isNews: boolean,
  isOnDisk = false,
): void {
  const ledger = ledgerOf(step);
  ledger.names = withName(namesOf(ledger), name);
  ledger.documents.set(name, document);
  // Only `collectRecords` matches reversals with their entries, which may arrive in either order.
  if (document.kind === 'reversal' || isMeasure(document) || reversedNamesOf(ledger).has(name))
    ledger.records = null;
  if (document.kind === 'reversal') reversedNamesOf(ledger).add(document.entry);
  if (ledger.records !== null) ledger.records = withEntry(step.node.pure, ledger.records, document);
  if (!isOnDisk) ledger.storing.set(step.keep(name, document), name);
  if (!isNews) return;
  enqueueGossip(ledger.news, name);
  ledger.nextPassUs = Math.min(ledger.nextPassUs, step.now.monoUs);
}

function reversedNamesOf(ledger: Ledger): Set<string> {
  return (ledger.reversedNames ??= new Set(
    entriesOf(ledger.documents.values(), 'reversal').map(({ entry }) => entry),
  ));
}

export function namesOf(ledger: Ledger | null): NameSet {
  if (ledger === null) return NO_NAMES;
  return (ledger.names ??= nameSetOf(ledger.documents.keys()));
}
