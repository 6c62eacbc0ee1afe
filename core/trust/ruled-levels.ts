/** Applies the rulings in force, which `core/rulings/` collects, to trust levels (R8.1-5). */
import type { Peer } from '../kernel/peers.ts';
import type { NodeConfig } from '../schema/config.ts';
import type { Attestation } from '../schema/manifest.ts';
import { isAttestor } from './authority.ts';

const NO_CEILING = 4;

/** Returns the highest trust level that rulings allow a node, regardless of its attestations or any index node's report. */
export function trustCeilingOf({ ruled }: NodeConfig, subject: Peer): number {
  return ruled?.get(subject)?.ceiling ?? NO_CEILING;
}

/** Returns a node's still valid attestations, capped at its trust ceiling, plus any level that a ruling granted. */
export function attestationsInForce(
  config: NodeConfig,
  subject: Peer,
  verified: readonly Attestation[],
): readonly Attestation[] {
  const ruled = config.ruled?.get(subject);
  const counted = verified.filter(({ issuer }) => isAttestor(config, issuer));
  if (ruled === undefined) return counted;
  const all = ruled.grant === null ? counted : [ruled.grant, ...counted];
  return all.map((one) => ({ ...one, level: Math.min(one.level, ruled.ceiling) }));
}
