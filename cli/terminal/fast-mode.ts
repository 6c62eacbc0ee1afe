import { listObstacles, withFastMode } from '../../sim/base/fast-mode.ts';
import { withChecks, withNamedChecks, type Checks } from '../../sim/checks/suspensions.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { printError } from './lines.ts';
import { noteOnce } from './load-scenario.ts';

export interface ModeOptions {
  readonly checks?: Checks;
  readonly fast?: boolean;
  /** Applies without `checks`. The default is `all`. */
  readonly defaultChecks?: Checks;
}

/**
 * Applies `--checks` and `--fast`. The scenario of a recorded fast run stays fast, unless `--checks` is given. If the
 * mode does not apply to the scenario, prints the reason and returns null.
 */
export function applyMode(
  scenario: ResolvedScenario,
  { checks, fast, defaultChecks }: ModeOptions,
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
  const usesDefault = checks === undefined && !isFast && defaultChecks === 'guarantees';
  if (usesDefault && !needsAllChecks(scenario)) return withFastMode(withNamedChecks(scenario), false);
  return withFastMode(withChecks(scenario, checks ?? 'all'), isFast);
}

/** Random faults are a search for bugs, which internal checks help. Aggregate mode has none to skip. */
function needsAllChecks({ calm, swarm, aggregate }: ResolvedScenario): boolean {
  return calm !== undefined || swarm !== undefined || aggregate !== undefined;
}
