/** An erased pod's tombstone carries the operators' order, so that a host can verify it without the ledger. */
import type { Node } from '../../feature/node.ts';
import { readDocument, writeDocument } from '../../kernel/document-codec.ts';
import { ORDERED, type PodDeletion } from '../../schema/pod-terms.ts';
import { genesisHash } from '../../trust/genesis.ts';
import { isSignedByOperators } from '../../trust/signatures.ts';
import { reversalShape } from '../ledger/documents.ts';
import { readMeasure, type Measure } from '../ledger/measures.ts';
import { nameOf } from '../ledger/names.ts';

export function tombstoneOf(
  { pure }: Node,
  { account, signed }: Measure<'order'>,
  number: number,
): PodDeletion {
  return { owner: account, number, signature: ORDERED + writeDocument(pure, reversalShape, signed) };
}

/** The result depends neither on the clock nor on the notice, because an erasure is final. */
export function isErasureOrdered({ pure, config }: Node, { owner, number, signature }: PodDeletion): boolean {
  if (!signature.startsWith(ORDERED)) return false;
  const signed = readDocument(pure, reversalShape, signature.slice(ORDERED.length));
  const order = readMeasure(signed);
  return (
    signed?.subscriber === owner &&
    order?.kind === 'order' &&
    (order.pod ?? number) === number &&
    signed.genesis === genesisHash(pure, config.genesis) &&
    isSignedByOperators(pure, config.genesis, nameOf(pure, 'reversal', signed), signed.signatures)
  );
}
