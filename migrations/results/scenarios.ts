/** Converts the scenarios that earlier releases resolved. */
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { upgradeCheckNames } from './checks.ts';

const PARAMETER_NAMES = Object.keys(DEFAULT_PARAMETERS);

/**
 * Returns a current scenario as it is. Every entry point of the simulator calls this, because programs may parse a stored
 * scenario themselves.
 */
export function upgradeScenario(scenario: ResolvedScenario): ResolvedScenario {
  return renameRouting(renameChecks(renameChecks(addParameters(scenario), 'always'), 'suspends'));
}

function addParameters(scenario: ResolvedScenario): ResolvedScenario {
  if (PARAMETER_NAMES.every((name) => name in scenario.parameters)) return scenario;
  return { ...scenario, parameters: { ...DEFAULT_PARAMETERS, ...scenario.parameters } };
}

function renameChecks(scenario: ResolvedScenario, key: 'always' | 'suspends'): ResolvedScenario {
  const stored = scenario.expectations[key] ?? [];
  const names = upgradeCheckNames(stored, key);
  if (names.join() === stored.join()) return scenario;
  return { ...scenario, expectations: { ...scenario.expectations, [key]: names } };
}

/** `two-choices` was the name of the default routing policy in 0.3.0, and an alias of it up to 0.6.0. */
function renameRouting(scenario: ResolvedScenario): ResolvedScenario {
  const isOld = ({ routing }: ResolvedScenario['clusters'][number]): boolean =>
    routing?.name === 'two-choices';
  if (!scenario.clusters.some(isOld)) return scenario;
  const clusters = scenario.clusters.map((one) =>
    isOld(one) ? { ...one, routing: { ...one.routing!, name: 'least-work' } } : one,
  );
  return { ...scenario, clusters };
}
