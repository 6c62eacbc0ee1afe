import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import type { ResolvedScenario } from './resolved.ts';

const NAMES = Object.keys(DEFAULT_PARAMETERS);

/**
 * Adds the parameters that an earlier release did not know when it resolved the scenario. A current scenario is returned
 * as it is. Every entry point of the simulator calls this, because programs may parse a stored scenario themselves.
 */
export function upgradeScenario(scenario: ResolvedScenario): ResolvedScenario {
  if (NAMES.every((name) => name in scenario.parameters)) return scenario;
  return { ...scenario, parameters: { ...DEFAULT_PARAMETERS, ...scenario.parameters } };
}
