import type { Pure } from '../../kernel/peers.ts';
import { derived, integer, list, record, shared, table, type Of } from '../../kernel/shape.ts';
import { compareTexts } from '../../kernel/texts.ts';
import type { Now } from '../../kernel/time.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { beginChain, type Chain } from './chain.ts';
import {
  charterShape,
  decisionShape,
  documentId,
  documentShape,
  type Charter,
  type GovernanceDocument,
} from '../documents/documents.ts';
import { nameOf, type DocumentKind } from '../documents/hashes.ts';
import { because } from '../../wording/reason.ts';

/** Maximum entries per log, enough for years of decisions. */
const MAX_HEIGHT = 1 << 16;

type Named = readonly [name: string, document: GovernanceDocument];

/** Lazily built sorted lists of the open documents: `named` has hashes and documents, `documentsByKind` only their contents. */
export interface Order {
  readonly named: Map<'all' | keyof GovernanceDocument, readonly Named[]>;
  readonly documentsByKind: Map<keyof GovernanceDocument, readonly unknown[]>;
}

/** A node's documents for one decision log. The archives of all correct nodes converge. */
export const archiveShape = record({
  charter: shared(charterShape),
  /** Ordered by height, starting at 1. */
  decisions: list(shared(decisionShape), MAX_HEIGHT),
  /** Undecided documents by hash. This includes both branches of a fork until the operators resolve it. */
  open: table(documentId, shared(documentShape)),
  /** Local wall time at which the node first saw each open proposal, or saw its voting period extended. */
  heard: table(documentId, integer),
  /** The state derived from the charter and the decisions. */
  chain: derived<Chain>(),
  /** Cached sort order of the open documents. It is replaced whenever they change. */
  order: derived<Order>(),
});
export type Archive = Of<typeof archiveShape>;

export const NO_DOCUMENT: GovernanceDocument = {
  charter: null,
  proposal: null,
  ballot: null,
  delegation: null,
  appointment: null,
  poll: null,
  offer: null,
  vote: null,
  decision: null,
  resolution: null,
  position: null,
  comment: null,
  endorsement: null,
};

export function documentOf(one: Partial<GovernanceDocument>): GovernanceDocument {
  return { ...NO_DOCUMENT, ...one };
}

/** An archive with the context needed to modify it in one step. */
export interface ArchiveContext {
  readonly pure: Pure;
  readonly now: Now;
  readonly archive: Archive;
  /** Stores a document under a key, or deletes the key if `document` is null. */
  keep(key: string, document: GovernanceDocument | null): void;
}

export const ALREADY_RECORDED = because('already-recorded');

export function openArchive(pure: Pure, genesis: Genesis, charter: Charter): Archive {
  return {
    charter,
    decisions: [],
    open: new Map(),
    heard: new Map(),
    chain: beginChain(pure, genesis, charter),
    order: { named: new Map(), documentsByKind: new Map() },
  };
}

/** Returns a range of the archive: the charter, then decisions by height, then open documents by hash. */
export function documentsIn(archive: Archive, from = 0, most = Infinity): GovernanceDocument[] {
  const { charter, decisions } = archive;
  const partOf = <T>(items: readonly T[], first: number): T[] =>
    items.slice(Math.max(0, from - first), Math.max(0, from + most - first));
  return [
    ...partOf([documentOf({ charter })], 0),
    ...partOf(decisions, 1).map((decision) => documentOf({ decision })),
    ...partOf(sortedOpenDocuments(archive), 1 + decisions.length).map(([, document]) => document),
  ];
}

export function documentKindOf(document: GovernanceDocument): DocumentKind | 'decision' {
  return SORTS.find((sort) => document[sort] !== null) ?? 'charter';
}
const SORTS = Object.keys(NO_DOCUMENT) as (DocumentKind & keyof GovernanceDocument)[];

/** Returns the hash that identifies a document and that its author signed. */
export function nameOfDocument(pure: Pure, document: GovernanceDocument): string {
  const sort = documentKindOf(document);
  return sort === 'decision'
    ? nameOf(pure, 'entry', document.decision!.entry)
    : nameOf(pure, sort, document[sort as keyof GovernanceDocument] as never);
}

export function storeDocument(
  { archive, keep, now }: ArchiveContext,
  name: string,
  document: GovernanceDocument,
): void {
  addDocument(archive, name, document, now.wallUs);
  keep(`open/${name}`, document);
}

/** Adds an open document in memory only. */
export function addDocument(
  archive: Archive,
  name: string,
  document: GovernanceDocument,
  wallUs: number,
): void {
  archive.open.set(name, document);
  if (document.proposal !== null) archive.heard.set(name, wallUs);
  reorder(archive, name, document);
}

/** Updates the sorted lists incrementally. Sorting after each change is too slow with many voters. */
function reorder(archive: Archive, name: string, document: GovernanceDocument): void {
  const sort = documentKindOf(document) as keyof GovernanceDocument;
  const order = {
    named: new Map(archive.order.named),
    documentsByKind: new Map(archive.order.documentsByKind),
  };
  const now: Named[] = archive.open.has(name) ? [[name, document]] : [];
  for (const which of ['all', sort] as const) {
    const before = order.named.get(which);
    if (before === undefined) continue;
    const at = placeIn(before, name);
    order.named.set(which, before.toSpliced(at, before[at]?.[0] === name ? 1 : 0, ...now));
  }
  order.documentsByKind.delete(sort);
  archive.order = order;
}

/** Returns the index of a hash, or its insertion point. */
function placeIn(all: readonly Named[], name: string): number {
  let low = 0;
  let high = all.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (all[middle][0] < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the open documents, optionally of one kind, sorted by hash. */
export function sortedOpenDocuments(
  archive: Archive,
  sort: 'all' | keyof GovernanceDocument = 'all',
): readonly Named[] {
  let named = archive.order.named.get(sort);
  if (named === undefined) {
    named =
      sort === 'all'
        ? [...archive.open].sort(([left], [right]) => compareTexts(left, right))
        : sortedOpenDocuments(archive).filter(([, document]) => document[sort] !== null);
    archive.order.named.set(sort, named);
  }
  return named;
}

export function openDocumentsOf<S extends keyof GovernanceDocument>(
  archive: Archive,
  sort: S,
): readonly NonNullable<GovernanceDocument[S]>[] {
  let cached = archive.order.documentsByKind.get(sort);
  if (cached === undefined)
    archive.order.documentsByKind.set(
      sort,
      (cached = sortedOpenDocuments(archive, sort).map((named) => named[1][sort])),
    );
  return cached as readonly NonNullable<GovernanceDocument[S]>[];
}

export function dropDocument({ archive, keep }: ArchiveContext, name: string): void {
  const document = archive.open.get(name);
  archive.open.delete(name);
  archive.heard.delete(name);
  if (document !== undefined) reorder(archive, name, document);
  keep(`open/${name}`, null);
}
