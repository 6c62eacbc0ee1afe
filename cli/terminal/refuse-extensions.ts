import { loadScenario } from '../../sim/run/load.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { printError } from './lines.ts';

/** For commands that cannot load extensions. If the scenario needs one, prints the reason and returns true. */
export function refuseExtensions(file: string, command: string): boolean {
  const reasons = findUses(file);
  if (reasons.length === 0) return false;
  printError(
    `${reasons.join('\n')}\n\`watershed ${command}\` cannot use extensions; remove them from the scenario`,
  );
  return true;
}

function findUses(file: string): string[] {
  try {
    return (loadScenario(file).extensions ?? []).map(({ name }) => `${file}: it needs the extension ${name}`);
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    return error.problems
      .filter(({ hint }) => hint.includes('--extension'))
      .map(({ file, line, found }) => `${file}:${line}: ${found} without an extension`);
  }
}
