import type { Invariant } from '../invariants/invariant.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/**
 * Returns true if a run skips an invariant. A run with demotions checks only guarantees, because the internal checks
 * predict each node's behaviour from the trust levels in the scenario.
 */
export function isSuspended(
  { expectations, orders = [] }: ResolvedScenario,
  { name, tier }: Invariant,
): boolean {
  if (expectations.suspends?.some((one) => one === name) === true) return true;
  return tier === 'internal' && orders.some(({ kind }) => kind === 'demote');
}
