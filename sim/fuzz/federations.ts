/** Loads and saves the federations that `fuzz` generates when it has no scenario file. */
import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { drawFederation } from '../generators/federations/federation.ts';
import { makeFolder } from '../record/files.ts';
import { loadScenarioText, type LoadOptions } from '../run/load.ts';
import { formatScenarioYaml } from '../scenario/format-yaml.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

export function federationFileOf(seed: number): string {
  return `federation-${seed}.yaml`;
}

export function loadFederation(seed: number, options: LoadOptions = {}): ResolvedScenario {
  // JSON is valid YAML.
  return loadScenarioText(JSON.stringify(drawFederation(seed)), federationFileOf(seed), options);
}

/** Writes the scenario file of a seed's federation, which loads as `loadFederation` does. */
export function writeFederation(seed: number, path: string, comment: string): void {
  makeFolder(dirname(path));
  writeFileSync(path, formatScenarioYaml(drawFederation(seed), comment));
}
