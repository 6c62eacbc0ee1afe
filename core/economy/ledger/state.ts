import { replyAddressShape } from '../../base/reply-address.ts';
import type { Step } from '../../feature/feature.ts';
import { GrowingMap } from '../../kernel/growing-map.ts';
import { nameSetOf, NO_NAMES, withName, type NameSet } from '../../kernel/name-set.ts';
import { addNews, newsShape } from '../../kernel/gossip-queue.ts';
import { derived, integer, list, record, shared, table, text, type Of } from '../../kernel/shape.ts';
import type { DecidedTariffs } from '../../schema/config.ts';
import { documentId, ledgerDocumentShape, type LedgerDocument } from './documents.ts';
import { withDocument, type Records } from './records.ts';

/** Documents of one message. */
export const MAX_TOLD = 32;
/** Operators that can wait for the disk at once. */
export const MAX_WAITING = 64;

const waitingShape = record({
  to: replyAddressShape,
  faults: list(text(256), MAX_TOLD),
  /** Documents that the disk has yet to confirm, each at its place; '': it has. */
  names: list(text(128), MAX_TOLD),
});

/** What a node has of the money of its cluster. There is nothing until an operator brings something. */
export const ledgerShape = record({
  documents: table(documentId, shared(ledgerDocumentShape)),
  /** Names of what the disk has yet to confirm, by the numbers under which it is asked. */
  storing: table(integer, documentId),
  waiting: list(waitingShape, MAX_WAITING),
  news: newsShape,
  /** By the steady clock: when it passes on what is new, and when it compares what it has with another node. */
  nextPassUs: integer,
  nextRoundUs: integer,
  names: derived<NameSet | null>(),
  /** The entries that reversals name, including those that have not arrived yet. */
  reversedNames: derived<Set<string> | null>(),
  records: derived<{ readonly decided: DecidedTariffs | null; readonly records: Records } | null>(),
});
export type Ledger = Of<typeof ledgerShape>;
export type LedgerStep = Step<Ledger>;

export function ledgerOf(step: LedgerStep): Ledger {
  const { monoUs } = step.now;
  return (step.state ??= {
    documents: new GrowingMap(),
    storing: new Map(),
    waiting: [],
    news: [],
    nextPassUs: monoUs,
    nextRoundUs: monoUs,
    names: null,
    reversedNames: null,
    records: null,
  });
}

/** Takes in a document that is new and good. */
export function putDocument(step: LedgerStep, name: string, document: LedgerDocument, isNews: boolean): void {
  const ledger = ledgerOf(step);
  ledger.names = withName(namesOf(ledger), name);
  ledger.documents.set(name, document);
  // Only `gather` matches reversals with their entries, which may arrive in either order.
  if (document.reversal || reversedNamesOf(ledger).has(name)) ledger.records = null;
  if (document.reversal) reversedNamesOf(ledger).add(document.reversal.entry);
  if (ledger.records !== null) {
    const { decided, records } = ledger.records;
    ledger.records = { decided, records: withDocument(step.node.pure, records, document, decided) };
  }
  ledger.storing.set(step.keep(name, document), name);
  if (!isNews) return;
  addNews(ledger.news, name);
  ledger.nextPassUs = Math.min(ledger.nextPassUs, step.now.monoUs);
}

function reversedNamesOf(ledger: Ledger): Set<string> {
  return (ledger.reversedNames ??= new Set(
    [...ledger.documents.values()].flatMap(({ reversal }) => reversal?.entry ?? []),
  ));
}

export function namesOf(ledger: Ledger | null): NameSet {
  if (ledger === null) return NO_NAMES;
  return (ledger.names ??= nameSetOf(ledger.documents.keys()));
}
