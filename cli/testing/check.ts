import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { compareRuns } from '../../sim/record/compare.ts';
import { checkAggregate } from '../aggregate/check.ts';
import { loadToRun, USAGE } from '../terminal/load-scenario.ts';
import { printLine } from '../terminal/lines.ts';
import { compareObservers } from '../../sim/run/compare-observers.ts';
import { noteIgnoredExpectations } from '../terminal/unchecked.ts';

/** `watershed check`: returns 0 if two runs are identical, and 5 if not. */
export async function checkScenario(
  file: string,
  options: { seed?: number; json?: boolean },
): Promise<number> {
  const scenario = loadToRun(file, options.seed);
  if (scenario === null) return USAGE;
  if (scenario.aggregate !== undefined) return checkAggregate(scenario, options.json === true);
  noteIgnoredExpectations('check', scenario);
  const compared = compareRuns(scenario);
  const parting = compared.parting ?? compareObservers(scenario);
  const finding = { ...compared, isEqual: parting === null, parting };
  if (options.json === true) console.log(JSON.stringify(finding));
  else if (finding.isEqual) {
    printLine(`equal: two runs of ${scenario.name}, seed ${scenario.seed}, ${finding.events} events each`);
    printLine(`digest ${finding.digests[0]}`);
  } else {
    printLine(`not equal: two runs of ${scenario.name}, seed ${scenario.seed}`);
    printLine(`digests ${finding.digests.join(' and ')}`);
    printLine(`first difference at ${finding.parting}`);
    if (scenario.extensions !== undefined)
      printLine('Check the extensions for Math.random, Date and variables that outlive a call.');
  }
  return finding.isEqual ? 0 : EXIT_CODES.nondeterministic;
}
