import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { loadScenarioText } from '../../../../sim/run/load.ts';

export const EXAMPLE = fileURLToPath(new URL('../../../../examples/own-data/', import.meta.url));

export const exampleFile = (name: string): string => readFileSync(EXAMPLE + name, 'utf8');

/** The example's clusters and topology, without its trace and faults. */
export const BASE = {
  ...parse(exampleFile('replay.yaml')),
  traces: undefined,
  outages: undefined,
  faults: undefined,
};

export const MODEL = 'lifeos/memory-retriever-v1';

/** Loads the example with other sections, and with data files held in memory. */
export function load(sections: object, files: Record<string, string | Uint8Array> = {}) {
  const readData = (name: string) => files[name] ?? exampleFile(name);
  return loadScenarioText(JSON.stringify({ ...BASE, ...sections }), 'own.yaml', { readData });
}
