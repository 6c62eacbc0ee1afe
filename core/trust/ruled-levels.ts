/** Applies the rulings in force, which `core/rulings/` collects, to trust levels (R8.1-5). */
import type { Peer } from '../kernel/peers.ts';
import { HOUR_US } from '../kernel/time.ts';
import type { NodeConfig, Ruled } from '../schema/config.ts';
import type { Attestation } from '../schema/manifest.ts';
import { isAttestor } from './authority.ts';

// attestation.ts, which exports the levels, imports this file.
const COMMUNITY = 3;
const VERIFIED = 4;
const NO_CEILING = VERIFIED;
/** The longest time for which an attestation that predates the audit requirement stays exempt. It bounds backdating. */
const EXEMPTION_US = 366 * 24 * HOUR_US;

/** Returns the highest trust level that rulings allow a node, regardless of its attestations or any index node's report. */
export function trustCeilingOf({ ruled }: NodeConfig, subject: Peer): number {
  return ruled?.get(subject)?.ceiling ?? NO_CEILING;
}

/** Returns a node's still valid attestations, capped at its trust ceiling, plus any level that a ruling or an audit grants. */
export function attestationsInForce(
  config: NodeConfig,
  subject: Peer,
  verified: readonly Attestation[],
): readonly Attestation[] {
  const ruled = config.ruled?.get(subject);
  const counted = verified.filter(({ issuer }) => isAttestor(config, issuer));
  const granted = ruled?.grant ? [ruled.grant, ...counted] : counted;
  const all = applyAudits(granted, ruled, config.decided?.auditsSinceWallUs);
  if (ruled === undefined) return all;
  return all.map((one) => ({ ...one, level: Math.min(one.level, ruled.ceiling) }));
}

/**
 * An audit raises `community` to `verified` while both it and the attestation are valid (R8.1-3). An attestation that was
 * signed after audits became required grants at most `community` by itself (R8.1-4).
 */
export function applyAudits(
  attestations: readonly Attestation[],
  ruled: Ruled | undefined,
  sinceWallUs: number | undefined,
): readonly Attestation[] {
  const audits = ruled?.audits ?? [];
  if (audits.length === 0 && sinceWallUs === undefined) return attestations;
  return attestations.flatMap((one) => {
    if (one.level < COMMUNITY) return one;
    const verify = (fromWallUs: number, untilWallUs: number): Attestation => ({
      ...one,
      level: VERIFIED,
      fromWallUs: Math.max(one.fromWallUs, fromWallUs),
      untilWallUs: Math.min(one.untilWallUs, untilWallUs),
    });
    const audited = audits.map(({ fromWallUs, untilWallUs }) => verify(fromWallUs, untilWallUs));
    if (one.level < VERIFIED || sinceWallUs === undefined) return [one, ...audited];
    const signedWallUs = one === ruled?.grant ? ruled.grantedWallUs! : one.fromWallUs;
    const exempt = signedWallUs < sinceWallUs ? [verify(0, sinceWallUs + EXEMPTION_US)] : [];
    return [{ ...one, level: COMMUNITY }, ...exempt, ...audited];
  });
}

/** Returns the audit in force that expires last, or null if the node is not audited. */
export function currentAuditOf(
  ruled: Pick<Ruled, 'audits'> | undefined,
  wallUs: number,
): NonNullable<Ruled['audits']>[number] | null {
  const current = (ruled?.audits ?? []).filter((one) => one.fromWallUs <= wallUs && wallUs < one.untilWallUs);
  return current.sort((left, right) => right.untilWallUs - left.untilWallUs)[0] ?? null;
}
