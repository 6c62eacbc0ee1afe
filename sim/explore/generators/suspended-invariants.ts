import type { InvariantName } from '../../invariants/all.ts';
import type { FaultKind } from '../../scenario/faults/resolved-faults.ts';
import type { MaliciousRole } from '../../scenario/malice/resolved-malice.ts';

/**
 * The invariants that the protocol cannot keep under each fault or adversary. A run with that fault or adversary skips
 * them. All other invariants must hold under any faults and any single adversary.
 */
export const SUSPENDED_INVARIANTS: Readonly<
  Partial<Record<FaultKind | MaliciousRole, readonly InvariantName[]>>
> = {
  // Attestations do not cover regions, so nodes trust the manifest.
  'region-liar': ['regions-honoured'],
  // A gateway relies on its index node for the trust levels of other nodes.
  'equivocating-index': ['trust-honoured'],
  // A deletion certificate relies on every pod host's confirmation, and no other node can inspect a host's disk.
  'keeping-holder': ['deletion-true'],
  // Nothing proves a machine's location, so nodes trust the manifest.
  'region-lying-host': ['pods-at-home'],
};
