import type { Pure } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { record, text } from '../kernel/shape.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import { genesisHash } from '../trust/genesis.ts';
import { isSignedByOperators } from '../trust/signatures.ts';
import {
  peeringTermsShape,
  type Peering,
  type PeeringSide,
  type PeeringTerms,
  type Revocation,
} from '../schema/border-documents.ts';

/** The hash that the operators of both sides sign. */
export function peeringHash(pure: Pure, terms: PeeringTerms): string {
  return hashDocument(pure, peeringTermsShape, terms);
}

const withdrawnShape = record({ revoked: text(128) });

/** The hash that the operators of one side sign to revoke a peering. */
export function revocationHash(pure: Pure, peering: string): string {
  return hashDocument(pure, withdrawnShape, { revoked: peering });
}

/** Returns the side with this genesis hash, or null if that cluster is not a party to the peering. */
export function sideOf({ left, right }: Peering, genesis: string): PeeringSide | null {
  if (left.genesis === right.genesis) return null;
  return left.genesis === genesis ? left : right.genesis === genesis ? right : null;
}

export function otherSideOf(peering: Peering, genesis: string): PeeringSide | null {
  if (sideOf(peering, genesis) === null) return null;
  return peering.left.genesis === genesis ? peering.right : peering.left;
}

/** Returns true if the cluster is a party and its operators have signed the peering. */
export function isSignedBySide(pure: Pure, peering: Peering, genesis: Genesis): boolean {
  const side = sideOf(peering, genesisHash(pure, genesis));
  if (side === null || side.cluster !== genesis.cluster) return false;
  return isSignedByOperators(pure, genesis, peeringHash(pure, peering), side.signatures);
}

/** Returns true if the cluster is a party and its operators have signed the revocation. */
export function isRevokedBy(pure: Pure, peering: Peering, revocation: Revocation, genesis: Genesis): boolean {
  const hash = peeringHash(pure, peering);
  if (revocation.peering !== hash || sideOf(peering, genesisHash(pure, genesis)) === null) return false;
  return isSignedByOperators(pure, genesis, revocationHash(pure, hash), revocation.signatures);
}

/** Checks only the validity dates, not signatures or revocation. */
export function isInForce({ fromWallUs, untilWallUs }: Peering, { wallUs }: Now): boolean {
  return wallUs >= fromWallUs && wallUs < untilWallUs;
}

export function doesExport({ exports }: Pick<PeeringSide, 'exports'>, model: string): boolean {
  return exports.includes('*') || exports.includes(model);
}
