import { USAGE } from './usage.ts';
import { loadScenario } from '../../sim/explore/load.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { Setting } from '../../sim/scenario/settings.ts';
import { formatProblems, ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { complain } from './lines.ts';
import { findWantOfRoom } from './memory-check.ts';

export { USAGE };

/**
 * Loads a scenario, as YAML or as a resolved one in JSON, or prints what is wrong with it and gives null. A swarm is drawn by
 * `seed`, if one is given; harm that is resolved stays what it is.
 */
export function loadForCli(
  file: string,
  seed?: number,
  settings: readonly Setting[] = [],
): ResolvedScenario | null {
  const options = seed === undefined ? { settings } : { settings, seed };
  return tellProblems(file, () => loadScenario(file, options)) ?? null;
}

/** The same of a scenario that is to be simulated here: null as well if there is no room for it. */
export function loadToRun(
  file: string,
  seed?: number,
  settings: readonly Setting[] = [],
): ResolvedScenario | null {
  const scenario = loadForCli(file, seed, settings);
  const want = scenario === null ? null : findWantOfRoom(scenario);
  if (want === null) return scenario;
  complain(`${file}: ${want}`);
  return null;
}

/** What `load` gives, or undefined if it found mistakes, which are printed then. */
export function tellProblems<T>(file: string, load: () => T): T | undefined {
  try {
    return load();
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    const { problems } = error;
    const count = problems.length === 1 ? 'one problem' : `${problems.length} problems`;
    console.error(`${formatProblems(problems)}\n\n${count} in ${file}`);
    return undefined;
  }
}
