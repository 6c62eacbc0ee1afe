import { readText } from '../../formats/read-text.ts';
import { parseSource } from '../../formats/source.ts';
import { readResolved } from './resolved-file.ts';
import { ScenarioError } from './scenario-error.ts';

/** The unresolved sections of a scenario file, without its included files. */
export type RawScenario = Readonly<Record<string, unknown>>;

/** Returns null if the file holds a resolved scenario. Throws ScenarioError if it is unreadable or not YAML. */
export function readRawScenario(path: string): RawScenario | null {
  const read = readText(path);
  if ('problem' in read) throw new ScenarioError([read.problem]);
  if (readResolved(read.text, path) !== null) return null;
  const { source, problems } = parseSource(path, read.text);
  if (source === undefined) throw new ScenarioError(problems);
  return source.data;
}
