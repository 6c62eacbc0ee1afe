/** An erased pod's tombstone carries the operators' order, so that a host can verify it without the ledger. */
import type { Node } from '../../feature/node.ts';
import { readDocument, writeDocument } from '../../kernel/document-codec.ts';
import { ORDERED, type PodDeletion } from '../../schema/pod-terms.ts';
import { genesisHash } from '../../trust/genesis.ts';
import { isSignedByOperators } from '../../trust/signatures.ts';
import { entryShape } from '../ledger/documents.ts';
import type { Measure } from '../ledger/measures.ts';
import { nameOfDocument } from '../ledger/names.ts';
import { versioned } from '../../kernel/versions.ts';
import { TOMBSTONE_VERSION_1 } from '../../../migrations/records/ledger.ts';

const orderShape = versioned(entryShape, TOMBSTONE_VERSION_1);

export function tombstoneOf({ pure }: Node, order: Measure<'order'>, number: number): PodDeletion {
  return { owner: order.subscriber, number, signature: ORDERED + writeDocument(pure, orderShape, order) };
}

/** The result depends neither on the clock nor on the notice, because an erasure is final. */
export function isErasureOrdered({ pure, config }: Node, { owner, number, signature }: PodDeletion): boolean {
  if (!signature.startsWith(ORDERED)) return false;
  const order = readDocument(pure, orderShape, signature.slice(ORDERED.length));
  return (
    order?.kind === 'order' &&
    order.subscriber === owner &&
    (order.pod ?? number) === number &&
    order.genesis === genesisHash(pure, config.genesis) &&
    isSignedByOperators(pure, config.genesis, nameOfDocument(pure, order), order.signatures)
  );
}
