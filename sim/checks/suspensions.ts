import type { Invariant } from '../invariants/support/invariant.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { FAST_GUARANTEES } from '../base/fast-mode.ts';

/** Which invariants a run checks: all of them, or only the guarantees that users rely on. */
export type Checks = 'all' | 'guarantees';

/**
 * Returns a copy of the scenario that checks the given invariants. The choice is part of the scenario's hash, so a run
 * that checked only guarantees is never reused as a fully checked one.
 */
export function withChecks(scenario: ResolvedScenario, checks: Checks): ResolvedScenario {
  const expectations = { ...scenario.expectations };
  delete expectations.keepsNamedChecks;
  if (checks === 'all') delete expectations.checks;
  else if (checks === 'guarantees') expectations.checks = checks;
  else throw new RangeError(`checks must be 'all' or 'guarantees', not ${JSON.stringify(checks)}`);
  return { ...scenario, expectations };
}

/** Returns a copy of the scenario that checks the guarantees, and the internal checks that it names in `expect.always`. */
export function withNamedChecks(scenario: ResolvedScenario): ResolvedScenario {
  const fewer = withChecks(scenario, 'guarantees');
  if (scenario.expectations.always === undefined) return fewer;
  return { ...fewer, expectations: { ...fewer.expectations, keepsNamedChecks: true } };
}

/** Returns which invariants a run checks. */
export function checksOf({ expectations, isFast }: ResolvedScenario): Checks {
  return isFast === true ? 'guarantees' : (expectations.checks ?? 'all');
}

/** Returns true if a run skips an invariant. */
export function isSuspended(scenario: ResolvedScenario, { name, tier }: Invariant): boolean {
  const isNamed = (one: string): boolean => one === name;
  if (scenario.expectations.suspends?.some(isNamed) === true) return true;
  if (scenario.isFast === true)
    return !FAST_GUARANTEES.includes(name) && scenario.invariants?.some((one) => one.name === name) !== true;
  const { always, keepsNamedChecks } = scenario.expectations;
  if (keepsNamedChecks === true && always?.some(isNamed) === true) return false;
  return tier === 'internal' && checksOf(scenario) === 'guarantees';
}
