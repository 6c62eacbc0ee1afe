import { listObstacles, withFastMode } from '../../sim/base/fast-mode.ts';
import { withChecks, type Checks } from '../../sim/checks/suspensions.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { printError } from './lines.ts';
import { noteOnce } from './load-scenario.ts';

export interface ModeOptions {
  readonly checks?: Checks;
  readonly fast?: boolean;
}

/**
 * Applies `--checks` and `--fast`. The scenario of a recorded fast run stays fast, unless `--checks` is given. If the
 * mode does not apply to the scenario, prints the reason and returns null.
 */
export function applyMode(
  scenario: ResolvedScenario,
  { checks, fast }: ModeOptions,
): ResolvedScenario | null {
  const isFast = fast ?? (scenario.isFast === true && checks === undefined);
  if (isFast && scenario.aggregate !== undefined) {
    printError(`${scenario.name} has "fidelity: aggregate", which simulates no messages; omit --fast`);
    return null;
  }
  if (isFast && fast === undefined)
    noteOnce(`${scenario.name} was recorded with --fast; add --checks all to simulate it in full`);
  const obstacles = isFast ? listObstacles(scenario) : [];
  if (obstacles.length > 0)
    noteOnce(
      `--fast only skips checks here. Omitting messages would change the results, because ${scenario.name} has ${obstacles.join('; ')}`,
    );
  return withFastMode(withChecks(scenario, checks ?? 'all'), isFast);
}
