import type { Peer, Pure } from '../kernel/peers.ts';
import type { Genesis, OperatorSignature } from '../schema/admission-documents.ts';
import { termsOf } from './genesis.ts';

/** Counts the distinct operators with a valid signature on a document. */
export function countSigners(
  pure: Pure,
  { operators }: Pick<Genesis, 'operators'>,
  hash: string,
  signatures: readonly OperatorSignature[],
): number {
  const signers = new Set<Peer>();
  for (const { operator, signature } of signatures) {
    if (signers.has(operator) || !operators.includes(operator)) continue;
    if (pure.verify(operator, hash, signature)) signers.add(operator);
  }
  return signers.size;
}

/** Returns true if a document has enough signatures from the current operators, or from any earlier set of operators. */
export function isSignedByOperators(
  pure: Pure,
  genesis: Genesis,
  hash: string,
  signatures: readonly OperatorSignature[],
): boolean {
  return termsOf(genesis).some(
    (term) => term.threshold > 0 && countSigners(pure, term, hash, signatures) >= term.threshold,
  );
}
