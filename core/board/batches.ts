/** Signs and verifies batches, and extracts the core's documents from complete ones. */
import type { Peer, Pure } from '../kernel/peers.ts';
import { clusterRecordHash } from '../peering/cluster-record.ts';
import { peeringHash, revocationHash } from '../peering/peering.ts';
import type { Certificate, OperatorSignature } from '../schema/admission-documents.ts';
import type { ClusterRecord, Revocation } from '../schema/border-documents.ts';
import { MAX_ATTESTATIONS, type Attestation } from '../schema/manifest.ts';
import { admissionHash } from '../trust/admission.ts';
import { EXPERIMENTAL, hashAttestation } from '../trust/attestation.ts';
import {
  batchTermsShape,
  DAY_US,
  hashOf,
  memoizeByDocument,
  type Admission,
  type Batch,
  type BatchTerms,
  type Endorsement,
  type Offer,
  type Signer,
} from './shapes.ts';

const MAX_ATTESTATION_US = 365 * DAY_US;

export const batchHash = memoizeByDocument((terms: BatchTerms, ids: Pure): string =>
  hashOf('batch', batchTermsShape, terms, ids),
);

/** Returns the hashes that an operator signs: one for the batch, then one for each document in it. */
function hashesOf(terms: BatchTerms, operator: Peer, ids: Pure): string[] {
  const { genesis, fromWallUs, untilWallUs, admissions, record } = terms;
  return [
    batchHash(terms, ids),
    ...admissions.map(({ subject }) => admissionHash(ids, { genesis, subject, fromWallUs, untilWallUs })),
    ...admissions.map((admission) => hashAttestation(ids, attestationTerms(terms, admission, operator))),
    ...terms.peerings.map((peering) => peeringHash(ids, peering)),
    ...terms.revocations.map((peering) => revocationHash(ids, peering)),
    ...(record === null ? [] : [clusterRecordHash(ids, record)]),
  ];
}

function attestationTerms(
  { fromWallUs, untilWallUs }: BatchTerms,
  { subject, trust, runBy }: Admission,
  issuer: Peer,
): Omit<Attestation, 'signature'> {
  const until = Math.min(untilWallUs, fromWallUs + MAX_ATTESTATION_US);
  return { subject, level: trust, issuer, fromWallUs, untilWallUs: until, runBy };
}

/** Returns true for a batch that only ends peerings. */
export function isEnding({ admissions, record, peerings }: BatchTerms): boolean {
  return admissions.length + peerings.length === 0 && record === null;
}

/** Returns a batch with one operator's signatures. */
export function endorse(terms: BatchTerms, { ids, peer: operator, sign }: Signer): Batch {
  const signatures = hashesOf(terms, operator, ids).map((hash) => sign(hash));
  return { terms, endorsements: [{ operator, signatures }], isComplete: false };
}

export function isEndorsed(terms: BatchTerms, { operator, signatures }: Endorsement, ids: Pure): boolean {
  const hashes = hashesOf(terms, operator, ids);
  return (
    hashes.length === signatures.length &&
    hashes.every((hash, i) => ids.verify(operator, hash, signatures[i]!))
  );
}

function signaturesAt({ endorsements }: Batch, place: number): OperatorSignature[] {
  return endorsements.map(({ operator, signatures }) => ({ operator, signature: signatures.at(place)! }));
}

/** A node's admission, with the documents that result from it. */
export interface Grant extends Admission {
  readonly certificate: Certificate;
  readonly attestations: Attestation[];
}

export const grantsOf = memoizeByDocument((batch: Batch): Grant[] => {
  const { terms } = batch;
  const { genesis, fromWallUs, untilWallUs, admissions } = terms;
  return admissions.map((admission, i) => {
    const { subject, trust } = admission;
    const attested = trust > EXPERIMENTAL ? signaturesAt(batch, 1 + admissions.length + i) : [];
    return {
      ...admission,
      certificate: { genesis, subject, fromWallUs, untilWallUs, signatures: signaturesAt(batch, 1 + i) },
      attestations: attested
        .slice(0, MAX_ATTESTATIONS)
        .map(({ operator, signature }) => ({ ...attestationTerms(terms, admission, operator), signature })),
    };
  });
});

export function offersOf(batch: Batch): Offer[] {
  const first = 1 + 2 * batch.terms.admissions.length;
  return batch.terms.peerings.map((terms, i) => ({ terms, signatures: signaturesAt(batch, first + i) }));
}

export function revocationsOf(batch: Batch): Revocation[] {
  const { admissions, peerings, revocations } = batch.terms;
  const first = 1 + 2 * admissions.length + peerings.length;
  return revocations.map((peering, i) => ({ peering, signatures: signaturesAt(batch, first + i) }));
}

export function recordOf(batch: Batch): ClusterRecord | null {
  const { record } = batch.terms;
  return record === null ? null : { ...record, signatures: signaturesAt(batch, -1) };
}
