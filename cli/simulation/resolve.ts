import { canonicalJson } from '../../sim/scenario/hash.ts';
import { holdsPersonalRows, PERSONAL_ROWS } from '../../sim/scenario/personal-rows.ts';
import { wrapResolved } from '../../sim/scenario/resolved-file.ts';
import { printError } from '../terminal/lines.ts';
import { loadForCli, USAGE } from '../terminal/load-scenario.ts';

/** `watershed resolve`: prints the resolved scenario and its hash, as JSON with sorted keys. */
export function resolveFile(file: string): Promise<number> {
  const scenario = loadForCli(file);
  if (scenario === null) return Promise.resolve(USAGE);
  const { hash } = wrapResolved(scenario);
  const sorted: unknown = JSON.parse(canonicalJson(scenario));
  const notice = holdsPersonalRows(scenario) ? PERSONAL_ROWS : undefined;
  console.log(JSON.stringify({ hash, notice, scenario: sorted }, null, 2));
  if (notice !== undefined) printError(`warning: ${notice}`);
  return Promise.resolve(0);
}
