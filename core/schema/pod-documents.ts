import type { Peer, Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { integer, list, peer, record, text } from '../kernel/shape.ts';
import { findPolicyError } from './location-policy.ts';
import { MAX_KNOWN_HOSTS } from './pod-records.ts';
import { podId, termsShape, type PodDeletion, type PodPolicy, type PolicyTerms } from './pod-terms.ts';
import { because, type Reason } from '../wording/reason.ts';

const namedShape = record({ what: text(32), owner: peer, number: integer });

const signedTermsShape = record({ what: text(32), terms: termsShape });
function hashOf(pure: Pure, what: string, owner: Peer, number: number): string {
  return hashDocument(pure, namedShape, { what, owner, number });
}

export function podIdOf(pure: Pure, owner: Peer, number: number): string {
  return hashOf(pure, 'pod', owner, number);
}

export function deletionHash(pure: Pure, owner: Peer, number: number): string {
  return hashOf(pure, 'deletion of pod', owner, number);
}

export function policyHash(pure: Pure, terms: PolicyTerms): string {
  return hashDocument(pure, signedTermsShape, { what: 'policy of pod', terms });
}

export function findPodPolicyError(pure: Pure, { terms, signature }: PodPolicy): Reason | null {
  if (terms.version < 1) return because('policy-version-zero');
  const error = findPolicyError(terms.homeRegion, terms.policy);
  if (error !== null) return error;
  return pure.verify(terms.owner, policyHash(pure, terms), signature) ? null : because('policy-unsigned');
}

export function isDeletionSigned(pure: Pure, { owner, number, signature }: PodDeletion): boolean {
  return pure.verify(owner, deletionHash(pure, owner, number), signature);
}

const certificateShape = record({ what: text(32), pod: podId, atWallUs: integer });

/** Returns the hash of a deletion certificate, which a host signs once all pod hosts have confirmed the deletion. */
export function certificateHash(pure: Pure, pod: string, atWallUs: number): string {
  const document = { what: 'pod is deleted', pod, atWallUs };
  return hashDocument(pure, certificateShape, document);
}

const qualifiedShape = record({
  what: text(32),
  pod: podId,
  atWallUs: integer,
  removed: list(peer, MAX_KNOWN_HOSTS),
});

/** Returns the hash of a qualified certificate: all pod hosts have confirmed the deletion, except these removed ones. */
export function qualifiedCertificateHash(
  pure: Pure,
  pod: string,
  atWallUs: number,
  removed: readonly Peer[],
): string {
  const document = { what: 'pod is deleted, except on', pod, atWallUs, removed: [...removed] };
  return hashDocument(pure, qualifiedShape, document);
}

const openingShape = record({ what: text(32), pod: podId, gateway: peer });

/** Returns the hash to which an owner consents so that a gateway may encrypt and decrypt a pod's contents (R6.1-4). */
export function gatewayKeyConsentHash(pure: Pure, pod: string, gateway: Peer): string {
  return hashDocument(pure, openingShape, { what: 'opening of pod', pod, gateway });
}

const boundShape = record({ what: text(32), pod: podId, writer: peer, writerBoot: integer, n: integer });

/** Returns the hash that binds a ciphertext to its write and its place, so that a host cannot swap, reorder or omit chunks. */
export function ciphertextBindingHash(
  pure: Pure,
  pod: string,
  writer: Peer,
  writerBoot: number,
  n: number,
  { index, isLast } = { index: 0, isLast: true },
): string {
  const what =
    index === 0 && isLast ? 'sealing of pod' : `${isLast ? 'last chunk' : 'chunk'} ${index} of pod`;
  const document = { what, pod, writer, writerBoot, n };
  return hashDocument(pure, boundShape, document);
}
