import { mkdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { DEFAULT_PARAMETERS, type ParameterName } from '../../core/schema/parameters.ts';
import { writeDurably } from '../../live/base/durable-file.ts';
import { drawFaultSchedule, underSchedule } from '../../sim/generators/fault-schedule.ts';
import { hashScenario } from '../../sim/scenario/hash.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { Baseline } from '../../sim/fuzz/baseline.ts';

/** A scenario's fuzzing baseline is stored next to it, in `usual/`. */
export function baselinePath(file: string): string {
  return join(dirname(file), 'usual', `${basename(file).replace(/\.\w+$/, '')}.json`);
}

/** Returns null if the scenario has no baseline. Throws SyntaxError. */
export function readBaseline(file: string): Baseline | null {
  let text;
  try {
    text = readFileSync(baselinePath(file), 'utf8');
  } catch {
    return null;
  }
  return JSON.parse(text) as Baseline;
}

export function writeBaseline(file: string, { print, seeds, figures }: Baseline): string {
  const path = baselinePath(file);
  mkdirSync(dirname(path), { recursive: true });
  // One metric per line keeps diffs small.
  const lines = Object.entries(figures).map(
    ([name, bounds]) => `  ${JSON.stringify(name)}: ${JSON.stringify(bounds)}`,
  );
  writeDurably(
    path,
    `{"print": ${JSON.stringify(print)}, "seeds": ${seeds}, "figures": {\n${lines.join(',\n')}\n}}\n`,
  );
  return path;
}

/** The fault schedules of these seeds represent the scenario in its fingerprint. */
const SOME_SEEDS = [1, 2, 3];

/** Hashes the workload, faults and non-default parameters. A baseline therefore still applies if a default changes. */
export function campaignFingerprint(scenario: ResolvedScenario): string {
  const faulty = SOME_SEEDS.map((seed) => {
    const run = underSchedule({ ...scenario, seed }, drawFaultSchedule(scenario, seed));
    const chosen = Object.entries(run.parameters).filter(
      ([name, value]) => value !== DEFAULT_PARAMETERS[name as ParameterName],
    );
    return hashScenario({ ...run, parameters: Object.fromEntries(chosen) as never }).slice(0, 16);
  });
  return faulty.join(' ');
}
