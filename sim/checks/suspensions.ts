import type { InvariantName } from '../invariants/all.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** The invariants that predict a node's behaviour from the trust level in the scenario, which a demotion changes. */
const ASSUME_FIXED_TRUST: readonly InvariantName[] = [];

/** Returns the names of the invariants that a run skips. */
export function suspendedIn({ expectations, orders = [] }: ResolvedScenario): readonly string[] {
  const { suspends = [] } = expectations;
  return orders.some(({ kind }) => kind === 'demote') ? [...suspends, ...ASSUME_FIXED_TRUST] : suspends;
}
