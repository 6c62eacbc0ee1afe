import { aggregateMap } from '../../kernel/growing-map.ts';
import { append } from '../../kernel/lists.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { LedgerDocument } from './documents.ts';
import { subscriberOf } from './records.ts';

/** Document names by the subscriber who may read them. The key null stands for everybody. */
type NamesByReader = Map<Peer | null, string[]>;

function addName(index: NamesByReader, document: LedgerDocument, name: string): void {
  const isPublic = (document.kind === 'reversal' ? document.entryKind : document.kind) === 'tariff';
  const subscriber = subscriberOf(document);
  if (isPublic) append(index, null, name);
  else if (subscriber !== null) append(index, subscriber, name);
}

/** Returns the unsorted names of the documents that a peer who is not an operator may read: tariffs and its own. */
export function namesVisibleTo(documents: ReadonlyMap<string, LedgerDocument>, reader: Peer): string[] {
  const index = aggregateMap(documents, (): NamesByReader => new Map(), addName);
  return [...(index.get(null) ?? []), ...(index.get(reader) ?? [])];
}
