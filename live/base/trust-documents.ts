/** The documents besides ledger entries and decisions that an operator's key folder keeps (R6.1-14). */
import { batchHash, isEnding } from '../../core/board/batches.ts';
import { batchShape, type Batch } from '../../core/board/shapes.ts';
import { optional, record, type Of } from '../../core/kernel/shape.ts';
import { hashRuling, isDemotion, rulingShape } from '../../core/rulings/ruling.ts';
import type { LiveIds } from './identity.ts';

/** A ruling on a node, or a batch that offers or ends peerings. Exactly one field is set. */
export const trustDocumentShape = record({ ruling: optional(rulingShape), batch: optional(batchShape) });
export type TrustDocument = Of<typeof trustDocumentShape>;

export function nameOfTrustDocument(ids: LiveIds, { ruling, batch }: TrustDocument): string {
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
