/** The signed documents of an API key. None of them contains the key's secret. */
import { createDocumentNamer } from '../../kernel/document-names.ts';
import type { Pure } from '../../kernel/peers.ts';
import { integer, list, optional, peer, record, shared, text, upTo, type Of } from '../../kernel/shape.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { name } from '../../schema/manifest.ts';
import { genesisHash } from '../../trust/genesis.ts';
import { because, type Reason } from '../../wording/reason.ts';

export const MAX_LABEL_BYTES = 64;
const MAX_KEY_REGIONS = 32;
export const MAX_REQUESTS_PER_MINUTE = 60_000;

/** The hash of a grant's terms. */
export const keyId = text(128);
const signature = text(256);

const grantTerms = {
  /** The hash of the cluster's genesis record. */
  genesis: text(128),
  /** The account that requests are billed to. */
  owner: peer,
  /** The SHA-256 of the secret. */
  secretHash: text(64),
  label: text(MAX_LABEL_BYTES),
  regions: list(name, MAX_KEY_REGIONS),
  /** The lowest trust level of a node that may compute a request. */
  minTrust: upTo(4),
  /** The tokens that the key may use in its lifetime. Null means no limit. */
  quotaTokens: optional(integer),
  /** Each gateway enforces this limit separately. */
  requestsPerMinute: upTo(MAX_REQUESTS_PER_MINUTE),
  issuedWallUs: integer,
  untilWallUs: integer,
};
export const grantShape = record({ ...grantTerms, signature });
export type Grant = Readonly<Of<typeof grantShape>>;

export const signedKeyFields = {
  grant: shared(grantShape),
  /** The owner's signature of `revocationHash`. A revocation is permanent. */
  revocation: optional(signature),
};
export const signedKeyShape = record(signedKeyFields);
export type SignedKey = Readonly<Of<typeof signedKeyShape>>;

const nameOf = createDocumentNamer({ 'api-key': record(grantTerms), 'api-key-end': record({ id: keyId }) });

/** Returns a key's id, which is also the hash that its owner signs. */
export function idOfGrant(pure: Pure, terms: Omit<Grant, 'signature'>): string {
  return nameOf(pure, 'api-key', terms);
}

export function revocationHash(pure: Pure, id: string): string {
  return nameOf(pure, 'api-key-end', { id });
}

/** Checks a key from any source, and returns the error or null. The result does not depend on the clock. */
export function findSignedKeyError(
  pure: Pure,
  genesis: Genesis,
  { grant, revocation }: SignedKey,
): Reason | null {
  if (grant.genesis !== genesisHash(pure, genesis)) return because('key-other-cluster');
  const id = idOfGrant(pure, grant);
  if (grant.owner < 0 || !pure.verify(grant.owner, id, grant.signature)) return because('key-unsigned');
  if (revocation !== null && !pure.verify(grant.owner, revocationHash(pure, id), revocation))
    return because('revocation-unsigned');
  if (grant.regions.length === 0 || grant.minTrust === 0 || grant.requestsPerMinute === 0)
    return because('key-incomplete');
  return null;
}
