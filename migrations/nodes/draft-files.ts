/**
 * Files of waiting documents up to release 0.6.0. A ledger entry was `{ format: 1, document, basis }`, and a charter was a
 * decision log with the charter as its only document. In both, operators signed only the document, and not its draft.
 */
import type { Draft, DraftTerms } from '../../core/board/shapes.ts';
import { ledgerDocumentShape } from '../../core/economy/ledger/documents.ts';
import { readDocument } from '../../core/governance/log/exported-log.ts';
import type { OperatorSignature } from '../../core/schema/admission-documents.ts';
import type { LiveIds } from '../../live/base/identity.ts';
import { fromJson } from '../../live/base/json-shape.ts';

/** The terms of a draft that the file of a ledger entry may lack. */
export type DraftDefaults = Pick<DraftTerms, 'draftedWallUs' | 'basis'>;

/** Returns null for any other file. Throws JsonError if the document is damaged. */
export function upgradeDraftFile(
  fields: Record<string, unknown>,
  ids: LiveIds,
  what: string,
  defaults: DraftDefaults = { draftedWallUs: 0, basis: '' },
): { draft: Draft; decisions?: unknown } | null {
  const { format, document, basis, documents } = fields;
  if (format !== 1) return null;
  if (document !== undefined) {
    const entry = fromJson(ledgerDocumentShape, document, ids, `${what}: document`);
    const terms = {
      draftedWallUs: defaults.draftedWallUs,
      basis: typeof basis === 'string' ? basis : defaults.basis,
      charter: null,
      entry: { ...entry, signatures: [] },
    };
    return { draft: draftOf(terms, entry.signatures) };
  }
  const charter =
    Array.isArray(documents) && documents.length > 0 && readDocument(documents[0], ids, what).charter;
  if (!charter) return null;
  const terms = {
    draftedWallUs: charter.wallUs,
    basis: '',
    charter: { ...charter, signatures: [] },
    entry: null,
  };
  return { draft: draftOf(terms, charter.signatures), decisions: { ...fields, documents: [] } };
}

function draftOf(terms: DraftTerms, signatures: readonly OperatorSignature[]): Draft {
  return {
    terms,
    endorsements: signatures.map(({ operator, signature }) => ({ operator, signatures: ['', signature] })),
  };
}
