import type { Pure } from '../../kernel/peers.ts';
import { derived, integer, list, record, shared, table, type Of } from '../../kernel/shape.ts';
import { compareTexts } from '../../kernel/texts.ts';
import type { Now } from '../../kernel/time.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { beginChain, type Chain } from '../log/chain.ts';
import {
  charterShape,
  decisionShape,
  documentId,
  documentShape,
  type Charter,
  type GovernanceDocument,
} from './documents.ts';
import { nameOf, type Sort } from './hashes.ts';

/** Entries that one chain can have: years of decisions. */
const MAX_HEIGHT = 1 << 16;

type Named = readonly [name: string, document: GovernanceDocument];

/** Lists that are made when they are first asked for, of all and by sort: documents with their names, and what they say. */
export interface Order {
  readonly named: Map<'all' | keyof GovernanceDocument, readonly Named[]>;
  readonly said: Map<keyof GovernanceDocument, readonly unknown[]>;
}

/** What a node holds of its cluster's decisions. All honest nodes come to hold the same. */
export const archiveShape = record({
  charter: shared(charterShape),
  /** By height, from 1. */
  decisions: list(shared(decisionShape), MAX_HEIGHT),
  /** All that is not decided, by name; and of a height with two entries both, until operators have settled it. */
  open: table(documentId, shared(documentShape)),
  /** When the node first heard of each open proposal, or that its ballot is extended, by its wall clock. */
  heard: table(documentId, integer),
  /** What follows from the charter and the decisions. */
  chain: derived<Chain>(),
  /** What is open in its order, all and by sort; replaced with each change. */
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
};

export function documentOf(one: Partial<GovernanceDocument>): GovernanceDocument {
  return { ...NO_DOCUMENT, ...one };
}

/** One node's archive in one step. */
export interface Keeper {
  readonly pure: Pure;
  readonly now: Now;
  readonly archive: Archive;
  /** Has the disk keep a document under a key, or nothing there any more. */
  keep(key: string, document: GovernanceDocument | null): void;
}

export const KNOWN = 'it is known';

export function openArchive(pure: Pure, genesis: Genesis, charter: Charter): Archive {
  return {
    charter,
    decisions: [],
    open: new Map(),
    heard: new Map(),
    chain: beginChain(pure, genesis, charter),
    order: { named: new Map(), said: new Map() },
  };
}

/** All that it holds, or so many from a place on: the charter, all entries by height, and all else by name. */
export function documentsIn(archive: Archive, from = 0, most = Infinity): GovernanceDocument[] {
  const { charter, decisions } = archive;
  const partOf = <T>(items: readonly T[], first: number): T[] =>
    items.slice(Math.max(0, from - first), Math.max(0, from + most - first));
  return [
    ...partOf([documentOf({ charter })], 0),
    ...partOf(decisions, 1).map((decision) => documentOf({ decision })),
    ...partOf(openInOrder(archive), 1 + decisions.length).map(([, document]) => document),
  ];
}

/** Which sort of document it is. */
export function sortOf(document: GovernanceDocument): Sort | 'decision' {
  return SORTS.find((sort) => document[sort] !== null) ?? 'charter';
}
const SORTS = Object.keys(NO_DOCUMENT) as (Sort & keyof GovernanceDocument)[];

/** The name under which a document is kept: what its author has signed. */
export function nameOfDocument(pure: Pure, document: GovernanceDocument): string {
  const sort = sortOf(document);
  return sort === 'decision'
    ? nameOf(pure, 'entry', document.decision!.entry)
    : nameOf(pure, sort, document[sort as keyof GovernanceDocument] as never);
}

/** Puts it where it belongs, in memory and on the disk. */
export function put({ archive, keep, now }: Keeper, name: string, document: GovernanceDocument): void {
  open(archive, name, document, now.wallUs);
  keep(`open/${name}`, document);
}

/** Puts it where it belongs in memory. */
export function open(archive: Archive, name: string, document: GovernanceDocument, wallUs: number): void {
  archive.open.set(name, document);
  if (document.proposal !== null) archive.heard.set(name, wallUs);
  reorder(archive, name, document);
}

/** Has the lists follow what has come or gone under a name: where many vote, sorting anew each time was a third of a run. */
function reorder(archive: Archive, name: string, document: GovernanceDocument): void {
  const sort = sortOf(document) as keyof GovernanceDocument;
  const order = { named: new Map(archive.order.named), said: new Map(archive.order.said) };
  const now: Named[] = archive.open.has(name) ? [[name, document]] : [];
  for (const which of ['all', sort] as const) {
    const before = order.named.get(which);
    if (before === undefined) continue;
    const at = placeIn(before, name);
    order.named.set(which, before.toSpliced(at, before[at]?.[0] === name ? 1 : 0, ...now));
  }
  order.said.delete(sort);
  archive.order = order;
}

/** Where a name is, or would be. */
function placeIn(all: readonly Named[], name: string): number {
  let [low, high] = [0, all.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (all[middle][0] < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** All that is open, or all of one sort, in an order that does not depend on what came first. */
export function openInOrder(
  archive: Archive,
  sort: 'all' | keyof GovernanceDocument = 'all',
): readonly Named[] {
  let named = archive.order.named.get(sort);
  if (named === undefined) {
    named =
      sort === 'all'
        ? [...archive.open].sort(([left], [right]) => compareTexts(left, right))
        : openInOrder(archive).filter(([, document]) => document[sort] !== null);
    archive.order.named.set(sort, named);
  }
  return named;
}

/** What is open of one sort. */
export function openOf<S extends keyof GovernanceDocument>(
  archive: Archive,
  sort: S,
): readonly NonNullable<GovernanceDocument[S]>[] {
  let said = archive.order.said.get(sort);
  if (said === undefined)
    archive.order.said.set(sort, (said = openInOrder(archive, sort).map((named) => named[1][sort])));
  return said as readonly NonNullable<GovernanceDocument[S]>[];
}

export function drop({ archive, keep }: Keeper, name: string): void {
  const document = archive.open.get(name);
  archive.open.delete(name);
  archive.heard.delete(name);
  if (document !== undefined) reorder(archive, name, document);
  keep(`open/${name}`, null);
}
