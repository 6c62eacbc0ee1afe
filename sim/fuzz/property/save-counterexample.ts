/** Saves the run in which `checkProperty` found a failure. */
import { relative } from 'node:path';
import { quoteForShell } from '../../../formats/shell.ts';
import { readResolved } from '../../scenario/resolved-file.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { parseSource } from '../../../formats/source.ts';
import { extensionsOf } from '../../extensions/registry.ts';
import { underSchedule, type Storm } from '../../generators/fault-schedule.ts';
import { originOf, resolveWritten } from '../../run/load.ts';
import { shrinkScenario, type SmallestScenario } from '../shrinking/shrink-scenario.ts';
import {
  extensionInvariantOf,
  jsonPathOf,
  writeFound,
  writeResolved,
  type FoundScenario,
} from '../shrinking/write-found.ts';
import { writeUnderSchedule } from '../shrinking/write-schedule.ts';

export interface Counterexample {
  /** The scenario as the caller passed it, without the seed and the faults. */
  readonly scenario: ResolvedScenario;
  readonly seed: number;
  readonly storm: Storm;
  readonly reason: string;
  /** True if `watershed run` cannot detect the failure. */
  readonly isOfProperty: boolean;
  /** Runs a scenario, and returns true if it fails in the same way. */
  readonly fails: (scenario: ResolvedScenario) => boolean;
  /** Returns true if the scenario must not be shrunk any further. */
  readonly shouldStop: () => boolean;
}

/** Writes YAML if `out` ends in .yaml and the YAML fails too, and otherwise JSON. Returns lines for the error message. */
export function saveCounterexample(example: Counterexample, out: string): string[] {
  const { scenario, seed, storm } = example;
  const flags = extensionsOf(scenario)
    .map(({ path }) => ` --extension ${quoteForShell(relative('.', path))}`)
    .join('');
  const advice = example.isOfProperty ? 'inspect the run (its verdict ignores your property)' : 'run it';
  const runIt = (path: string): string => `${advice}: npx watershed run ${quoteForShell(path)}${flags}`;
  const writeJson = (path: string): string => {
    writeResolved(underSchedule({ ...scenario, seed }, storm), path);
    return runIt(path);
  };
  if (!/\.ya?ml$/i.test(out)) return [writeJson(out)];
  const instead = (cause: string): string => `wrote JSON instead of ${out}, because ${cause}`;
  const found = asYaml(example, (smaller) => writeFound(smaller, out, flags));
  if (typeof found === 'string') return [instead(found), writeJson(jsonPathOf(out))];
  const path = writeFound(found, out, flags);
  return [...(path === out ? [] : [instead('the YAML would be too large')]), runIt(path)];
}

/** Returns the failing run in scenario syntax, or the reason why that is impossible. */
function asYaml(
  { scenario, seed, storm, reason, fails, shouldStop }: Counterexample,
  onImproved: (found: FoundScenario) => void,
): FoundScenario | string {
  const origin = originOf(scenario);
  if (origin === undefined)
    return 'the scenario was built or copied by a program, not returned by loadScenario';
  const { text, path: file, options } = origin;
  if (readResolved(text, file) !== null) return `${file} is a resolved scenario`;
  if ((options.settings ?? []).length > 0) return 'the scenario was loaded with settings';
  const load = { extensions: options.extensions ?? [] };
  const written = writeUnderSchedule(parseSource(file, text).source!.data, { ...scenario, seed }, storm);
  const resolved = resolveWritten(written, file, load);
  if (resolved === null || !fails(resolved)) return 'the YAML form does not reproduce the failure';
  let found: FoundScenario = { written, scenario: resolved, reason: reason.split('\n')[0], file };
  // A property examines the end of a run, so a shorter run could fail for another reason. An invariant has no such risk.
  const invariant = extensionInvariantOf(scenario, reason);
  if (invariant === undefined || shouldStop()) return found;
  const adopt = (smaller: SmallestScenario | null): void => {
    if (smaller === null || extensionInvariantOf(scenario, smaller.failure.reasons[0]) !== invariant) return;
    found = {
      written: smaller.written,
      scenario: smaller.scenario,
      reason: smaller.failure.reasons[0],
      file,
    };
    onImproved(found);
  };
  adopt(shrinkScenario(written, file, { load, keepFederation: true, shouldStop, onImproved: adopt }));
  return found;
}
