/**
 * Verifies the batches that a node has missed until the operators changed.
 *
 * Their signatures prove too little, because a removed operator can backdate one. The current operators must therefore
 * confirm such a batch: either the threshold of them have signed it, which would also suffice for a new batch, or each
 * of a majority has signed it or has a validator that holds it as complete. That majority must also meet the threshold.
 */
import type { Peer, Pure } from '../kernel/peers.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import { termAt } from '../trust/genesis.ts';
import { isEndorsed } from './batches.ts';
import type { Batch } from './shapes.ts';

/**
 * Returns the batch with only its valid signatures, or null if it was incomplete in its own term or is unconfirmed.
 * `witnesses` are the operators whose validators hold it as complete.
 */
export function verifyMissedBatch(
  batch: Batch,
  authority: Genesis,
  witnesses: readonly Peer[],
  ids: Pure,
): Batch | null {
  const term = termAt(authority, batch.terms.fromWallUs);
  const endorsements = batch.endorsements.filter(
    (one, i, all) =>
      all.findIndex(({ operator }) => operator === one.operator) === i &&
      term.operators.includes(one.operator) &&
      isEndorsed(batch.terms, one, ids),
  );
  if (endorsements.length < term.threshold) return null;
  const { operators, threshold } = authority;
  const signers = operators.filter((operator) => endorsements.some((one) => one.operator === operator));
  const confirmations = operators.filter((one) => signers.includes(one) || witnesses.includes(one)).length;
  const isWitnessed = confirmations >= threshold && 2 * confirmations > operators.length;
  return signers.length >= threshold || isWitnessed ? { ...batch, endorsements } : null;
}
