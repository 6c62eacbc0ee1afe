/**
 * Drafts carry the signatures of a waiting charter or ledger entry (waiting.ts), on the board or in a file. A draft has no
 * effect by itself. The command or the node that gets its last signature checks it, and submits the document.
 *
 * A council's charter is signed by the seat holders of several clusters, whose bridges exchange the draft. It is
 * submitted once the cluster has voted to join.
 */
import { nameOf } from '../governance/documents/hashes.ts';
import type { Pure, Peer } from '../kernel/peers.ts';
import type { Genesis, OperatorSignature } from '../schema/admission-documents.ts';
import {
  draftTermsShape,
  hashOf,
  memoizeByDocument,
  type Draft,
  type DraftTerms,
  type Endorsement,
  type Signer,
} from './shapes.ts';
import type { Charter } from '../governance/documents/documents.ts';
import { nameOfDocument } from '../economy/ledger/names.ts';

export const draftHash = memoizeByDocument((terms: DraftTerms, ids: Pure): string =>
  hashOf('draft', draftTermsShape, terms, ids),
);

/** Returns the draft's charter if it founds a council in which this cluster has a seat, and otherwise null. */
export function councilCharterOf({ charter, entry }: DraftTerms, cluster: string): Charter | null {
  return entry === null && charter?.council?.clusters.includes(cluster) === true ? charter : null;
}

/** Returns a cluster's seat in a council's charter. */
export function foundingSeatOf(
  { validators, council }: Charter,
  cluster: string,
): Charter['validators'][number] | undefined {
  return validators[council!.clusters.indexOf(cluster)];
}

/** Returns the keys that may sign a draft. */
export function signersOf({ charter }: DraftTerms, { operators }: Genesis): readonly Peer[] {
  return charter?.council ? charter.validators.map(({ operator }) => operator) : operators;
}

export function isDraftFor(terms: DraftTerms, genesis: string, { cluster }: Genesis): boolean {
  return terms.charter?.council
    ? councilCharterOf(terms, cluster) !== null
    : genesisOfDraft(terms) === genesis;
}

/** Returns the genesis hash that the document names, or null unless the draft holds exactly one document. */
function genesisOfDraft({ charter, entry }: DraftTerms): string | null {
  if (entry === null) return charter?.genesis ?? null;
  // One operator enters a subscription or a payment directly.
  return charter !== null || entry.kind === 'subscription' || entry.kind === 'payment' ? null : entry.genesis;
}

export function documentHashOf({ charter, entry }: DraftTerms, ids: Pure): string {
  return charter === null ? nameOfDocument(ids, entry!) : nameOf(ids, 'charter', charter);
}

/** Returns the hashes that an operator signs: one for the draft, and one for its document. */
function hashesOf(terms: DraftTerms, ids: Pure): string[] {
  return [draftHash(terms, ids), documentHashOf(terms, ids)];
}

export function endorseDraft(terms: DraftTerms, { ids, peer: operator, sign }: Signer): Draft {
  return { terms, endorsements: [{ operator, signatures: hashesOf(terms, ids).map((hash) => sign(hash)) }] };
}

export function isDraftEndorsed(
  terms: DraftTerms,
  { operator, signatures }: Endorsement,
  ids: Pure,
): boolean {
  const hashes = hashesOf(terms, ids);
  return (
    hashes.length === signatures.length &&
    hashes.every((hash, i) => ids.verify(operator, hash, signatures[i]!))
  );
}

/**
 * Returns the first draft with the valid signatures of all. An operator who has signed the document in another draft
 * counts too, although boards will not store that endorsement.
 */
export function joinDrafts(ids: Pure, authority: Genesis, first: Draft, ...others: readonly Draft[]): Draft {
  const { terms } = first;
  const hash = documentHashOf(terms, ids);
  const all = [first, ...others].flatMap(({ endorsements }) => endorsements);
  const endorsements = signersOf(terms, authority).flatMap((operator) => {
    const own = all.filter((one) => one.operator === operator);
    return (
      own.find((one) => isDraftEndorsed(terms, one, ids)) ??
      own.find(({ signatures }) => signatures.length === 2 && ids.verify(operator, hash, signatures[1]!)) ??
      []
    );
  });
  return { terms, endorsements };
}

/** A charter needs every operator, and a ledger entry needs the threshold. */
export function countNeeded(terms: DraftTerms, authority: Genesis): number {
  return terms.charter === null ? authority.threshold : signersOf(terms, authority).length;
}

/** Returns the draft's document with the collected signatures. */
export function signedDocumentOf({
  terms: { charter, entry },
  endorsements,
}: Draft): Pick<DraftTerms, 'charter' | 'entry'> {
  const signatures = endorsements.map((one): OperatorSignature => ({
    operator: one.operator,
    signature: one.signatures[1]!,
  }));
  return { charter: charter && { ...charter, signatures }, entry: entry && { ...entry, signatures } };
}
