import type { Now } from '../kernel/time.ts';
import type { AgreedPeering } from '../schema/config.ts';
import type { Node } from './node.ts';
import { countRefusal, REFUSAL_FORGED, REFUSAL_FULL, REFUSAL_MISPLACED } from '../base/refusals.ts';
import { flag, optional, record, shared, table, text, type Of } from '../kernel/shape.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import { genesisHash } from '../trust/genesis.ts';
import { peeringShape, revocationShape } from '../schema/border-documents.ts';
import { isInForce, isRevokedBy, isSignedBySide, otherSideOf, peeringHash } from './peering.ts';
import { replacedBy, replacedTermsShape } from './prices.ts';
import { sortShortList } from '../kernel/lists.ts';
import { compareTexts } from '../kernel/texts.ts';

/** A bridge's state for one peering of its cluster. */
const agreementShape = record({
  peering: shared(peeringShape),
  hash: text(128),
  /** True once the other side's signatures have been verified, which requires that side's cluster record. */
  isProven: flag,
  revocation: optional(shared(revocationShape)),
  replaced: replacedTermsShape,
});
export type Agreement = Of<typeof agreementShape>;

export const agreementsShape = record({
  /** The hash of this cluster's genesis record. */
  own: text(128),
  /** The latest peering with each other cluster, by the hash of its genesis record. */
  held: table(text(128), agreementShape),
});
export type Agreements = Of<typeof agreementsShape>;

export function createAgreements(): Agreements {
  return { own: '', held: new Map() };
}

export function startAgreements(node: Node, agreements: Agreements, now: Now): void {
  agreements.own = genesisHash(node.pure, node.config.genesis);
  for (const agreed of node.config.peerings) mergePeering(node, agreements, agreed, null, now);
}

/** Merges a newer peering that this cluster's operators signed. Returns true on change. `other` is the other side's genesis. */
export function mergePeering(
  node: Node,
  agreements: Agreements,
  { peering, revocation }: AgreedPeering,
  other: Genesis | null,
  now: Now,
): boolean {
  const key = otherSideOf(peering, agreements.own)?.genesis;
  const before = key === undefined ? undefined : agreements.held.get(key);
  if (before !== undefined && before.peering.version > peering.version) return false;
  if (before !== undefined && before.peering.version === peering.version)
    return mergeRevocation(node, before, revocation, other);
  const isNoRoom = before === undefined && agreements.held.size >= node.config.parameters.maxPeerings;
  const isSigned = (genesis: Genesis): boolean => isSignedBySide(node.pure, peering, genesis);
  if (key === undefined || isNoRoom) {
    countRefusal(node, isNoRoom ? REFUSAL_FULL : REFUSAL_MISPLACED);
    return false;
  }
  if (!isSigned(node.config.genesis) || (other !== null && !isSigned(other))) {
    countRefusal(node, REFUSAL_FORGED);
    return false;
  }
  const hash = peeringHash(node.pure, peering);
  const replaced = replacedBy(before, peering, now);
  const agreement: Agreement = { peering, hash, isProven: other !== null, revocation: null, replaced };
  agreements.held.set(key, agreement);
  mergeRevocation(node, agreement, revocation, other);
  return true;
}

function mergeRevocation(
  node: Node,
  agreement: Agreement,
  revocation: AgreedPeering['revocation'],
  other: Genesis | null,
): boolean {
  if (revocation === null || agreement.revocation !== null) return false;
  const isRevoker = (genesis: Genesis | null): boolean =>
    genesis !== null && isRevokedBy(node.pure, agreement.peering, revocation, genesis);
  if (isRevoker(node.config.genesis) || isRevoker(other)) {
    agreement.revocation = revocation;
    return true;
  }
  countRefusal(node, REFUSAL_FORGED);
  return false;
}

/** Verifies the other side's signatures once its genesis record is known, and drops the peering if they are invalid. */
export function verifyAgreement(node: Node, agreements: Agreements, key: string, other: Genesis): void {
  const agreement = agreements.held.get(key);
  if (agreement === undefined || agreement.isProven) return;
  agreement.isProven = isSignedBySide(node.pure, agreement.peering, other);
  if (agreement.isProven) return;
  agreements.held.delete(key);
  countRefusal(node, REFUSAL_FORGED);
}

/** Returns the peering in force with a cluster, or null. */
export function agreementWith(
  { config }: Node,
  agreements: Agreements,
  key: string,
  now: Now,
): Agreement | null {
  const agreement = agreements.held.get(key);
  if (agreement === undefined || !isKept(agreement, now)) return null;
  const { cluster } = otherSideOf(agreement.peering, agreements.own)!;
  return config.decided?.suspendedClusters.includes(cluster) === true ? null : agreement;
}

function isKept({ peering, isProven, revocation }: Agreement, now: Now): boolean {
  return isProven && revocation === null && isInForce(peering, now);
}

/** Returns the genesis hashes of all clusters with a stored peering, sorted for determinism. */
export function peeredKeys({ held }: Agreements): string[] {
  return sortShortList([...held.keys()], compareTexts);
}
