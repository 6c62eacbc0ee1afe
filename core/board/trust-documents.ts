/** The documents besides ledger entries and decisions that an operator's key folder keeps (R6.1-14). */
import type { Peer, Pure } from '../kernel/peers.ts';
import { optional, record, type Of } from '../kernel/shape.ts';
import { hashRuling, isDemotion, rulingShape } from '../rulings/ruling.ts';
import type { Reason } from '../wording/reason.ts';
import { batchHash, isEnding } from './batches.ts';
import type { Board } from './board.ts';
import { batchShape, EMPTY_BOARD, type Batch } from './shapes.ts';

/** A ruling on a node, or a batch that offers or ends peerings. Exactly one field is set. */
export const trustDocumentShape = record({ ruling: optional(rulingShape), batch: optional(batchShape) });
export type TrustDocument = Of<typeof trustDocumentShape>;

export function nameOfTrustDocument(ids: Pure, { ruling, batch }: TrustDocument): string {
  return ruling === null ? batchHash(batch!.terms, ids) : hashRuling(ids, ruling);
}

/** Returns true for a complete batch that offers or ends peerings. A renewal may do both. */
export function isKeptBatch({ terms, isComplete }: Batch): boolean {
  return isComplete && terms.peerings.length + terms.revocations.length > 0;
}

/** Returns true for a document that takes rights away, which a closed cluster applies at once. */
export function takesRights({ ruling, batch }: TrustDocument): boolean {
  return ruling === null ? isEnding(batch!.terms) : isDemotion(ruling);
}

/** Merges a resubmitted batch into the board of node `self`. Returns null if it is now there, and otherwise the reason. */
export function mergeKeptBatch(board: Board, batch: Batch, self: Peer): Reason | null {
  const error = board.mergeBatch(batch);
  if (error === null) return null;
  // A batch of an earlier term counts if enough of its signers are still in office.
  board.merge({ ...EMPTY_BOARD, batches: [batch] }, self);
  return board.batches.get(batchHash(batch.terms, board.ids))?.isComplete === true ? null : error;
}
