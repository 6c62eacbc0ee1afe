import { allowsOutsideData } from './outside-data.ts';
import { USAGE } from './usage.ts';
import { withChecks } from '../../sim/checks/suspensions.ts';
import { loadScenario } from '../../sim/run/load.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { Setting } from '../../sim/scenario/settings.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { formatProblems } from '../../formats/problem-report.ts';
import { COLUMNS, wrapLongLines, printError, printNote } from './lines.ts';
import { findMemoryShortage } from './memory-check.ts';
import { cliExtensions } from './extensions.ts';
import { extensionsOf } from '../../sim/extensions/registry.ts';
import { noteRecordedRelease } from './recorded-release.ts';

export { USAGE };

/** A study loads many variants, which usually have the same notes. */
const printedNotes = new Set<string>();

export function noteOnce(note: string): void {
  if (!printedNotes.has(note)) printNote(note);
  printedNotes.add(note);
}

/** Loads a scenario, or prints its problems and returns null. `seed` selects the faults of a `swarm` section. */
export function loadForCli(
  file: string,
  seed?: number,
  settings: readonly Setting[] = [],
): ResolvedScenario | null {
  const options = seed === undefined ? { settings } : { settings, seed };
  const scenario = reportProblems(file, () =>
    loadScenario(file, { ...options, extensions: cliExtensions(), allowOutsideData: allowsOutsideData() }),
  );
  if (scenario !== undefined) noteRecordedRelease(file);
  for (const note of scenario?.notes ?? []) noteOnce(note);
  return scenario ?? null;
}

/** Like `loadForCli`, but also returns null if this machine has too little memory to simulate the scenario. */
export function loadToRun(
  file: string,
  seed?: number,
  settings: readonly Setting[] = [],
): ResolvedScenario | null {
  const scenario = loadForCli(file, seed, settings);
  if (scenario === null) return null;
  // A resolved scenario may list extensions that this command line does not name.
  if (scenario !== null) extensionsOf(scenario);
  const want = scenario.aggregate === undefined ? findMemoryShortage(scenario) : null;
  // A saved scenario.json records the `--checks` of its run, which must not weaken a later command.
  if (want === null) return withChecks(scenario, 'all');
  printError(`${file}: ${want}`);
  return null;
}

/** Returns the result of `load`. If the scenario is invalid, prints its problems and returns undefined. */
export function reportProblems<T>(file: string, load: () => T): T | undefined {
  try {
    return load();
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    const { problems } = error;
    const count = problems.length === 1 ? 'one problem' : `${problems.length} problems`;
    // Programs that read the errors from a pipe expect one line for each message.
    const layout = process.stderr.isTTY ? { columns: COLUMNS, fit: wrapLongLines } : undefined;
    console.error(`${formatProblems(problems, layout)}\n\n${count} in ${file}`);
    return undefined;
  }
}
