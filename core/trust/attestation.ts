import type { Now } from '../kernel/time.ts';
import { name, type Attestation, type Manifest } from '../schema/manifest.ts';
import { hashDocument, type DocumentEncoder } from '../kernel/document-codec.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import type { Node } from '../base/node.ts';
import { integer, peer, record, upTo } from '../kernel/shape.ts';
import { isAttestor } from './authority.ts';
import { attestationsInForce, trustCeilingOf } from './ruled-levels.ts';
import type { NodeConfig } from '../schema/config.ts';

/** Trust levels (R8.1-1). The default is experimental. */
export const EXPERIMENTAL = 1;
export const PEER = 2;
export const COMMUNITY = 3;
export const VERIFIED = 4;
export { TRUST_LEVELS } from '../wording/base/values.ts';

const signedShape = record({
  subject: peer,
  level: upTo(VERIFIED),
  issuer: peer,
  fromWallUs: integer,
  untilWallUs: integer,
  runBy: name,
});

/** Returns the canonical bytes that an attestation's issuer signs. */
export function attestationBytes(
  encoder: DocumentEncoder,
  attestation: Omit<Attestation, 'signature'>,
): Uint8Array {
  return encoder.document(signedShape, attestation);
}

export function hashAttestation(pure: Pure, attestation: Omit<Attestation, 'signature'>): string {
  return hashDocument(pure, signedShape, attestation);
}

/** Returns the node's attestations that have a valid signature from one of this cluster's attestors. */
export function keepValid(
  node: Node,
  subject: Pick<Manifest, 'id'>,
  attestations: readonly Attestation[],
): Attestation[] {
  return filterByMask(attestations, validMask(node, subject, attestations));
}

export function filterByMask(attestations: readonly Attestation[], mask: number): Attestation[] {
  return attestations.filter((_, i) => ((mask >> i) & 1) === 1);
}

/** Like `keepValid`, but returns a bit mask. There are at most eight attestations. */
export function validMask(
  node: Node,
  { id }: Pick<Manifest, 'id'>,
  attestations: readonly Attestation[],
): number {
  let mask = 0;
  for (let i = 0; i < attestations.length; i++) {
    const { subject, issuer, signature } = attestations[i];
    if (subject !== id) continue;
    if (!isAttestor(node.config, issuer)) continue;
    const hash = hashAttestation(node.pure, attestations[i]);
    if (node.pure.verify(issuer, hash, signature)) mask |= 1 << i;
  }
  return mask;
}

/** Returns the attestations of a node that have a valid signature, whether or not their issuers are attestors. */
export function keepSigned({ pure }: Node, id: Peer, attestations: readonly Attestation[]): Attestation[] {
  return attestations.filter(
    (one) => one.subject === id && pure.verify(one.issuer, hashAttestation(pure, one), one.signature),
  );
}

export function countValid(mask: number): number {
  let count = 0;
  for (let rest = mask; rest > 0; rest >>= 1) count += rest & 1;
  return count;
}

const ALL_VALID = -1;

/** Returns the lower of a node's claimed trust level and its highest currently attested level (R4-4). */
export function effectiveTrust(
  now: Now,
  manifest: Pick<Manifest, 'claimedTrust'>,
  attestations: readonly Attestation[],
  validBits = ALL_VALID,
): number {
  let granted = EXPERIMENTAL;
  for (let i = 0; i < attestations.length; i++) {
    if (((validBits >> i) & 1) === 0) continue;
    const { level, fromWallUs, untilWallUs } = attestations[i];
    if (level > granted && now.wallUs >= fromWallUs && now.wallUs < untilWallUs) granted = level;
  }
  return Math.min(Math.max(manifest.claimedTrust, EXPERIMENTAL), granted);
}

/** Like `effectiveTrust`, with the ruling on the node applied (R8.1-5). */
export function attestedTrust(
  config: NodeConfig,
  now: Now,
  manifest: Pick<Manifest, 'id' | 'claimedTrust'>,
  attestations: readonly Attestation[],
  validBits: number,
): number {
  if (config.ruled === undefined && config.decided?.auditsSinceWallUs === undefined)
    return effectiveTrust(now, manifest, attestations, validBits);
  return effectiveTrust(
    now,
    manifest,
    attestationsInForce(config, manifest.id, filterByMask(attestations, validBits)),
  );
}

/** Returns this node's own view of its trust level. The node refuses any operation that this level forbids (R8.1-2). */
export function ownTrust(node: Node, now: Now): number {
  const { config } = node;
  const { manifest, attestations } = config;
  const { valid, reportedLevel, reportedUntilUs } = node.presence;
  if (now.monoUs >= reportedUntilUs) return attestedTrust(config, now, manifest, attestations, valid);
  return Math.min(
    Math.max(manifest.claimedTrust, EXPERIMENTAL),
    reportedLevel,
    trustCeilingOf(config, manifest.id),
  );
}
