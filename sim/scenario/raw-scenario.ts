import { readText } from './read-text.ts';
import { parseSource } from './source.ts';
import { loadScenarioText } from './load.ts';
import { readResolved } from './resolved-file.ts';
import type { ResolvedScenario } from './resolved.ts';
import { ScenarioError } from './scenario-error.ts';

/** A scenario as its own file says it, by section. What the file includes is not in it. */
export type Written = Readonly<Record<string, unknown>>;

/** Null: the file holds a resolved scenario. Throws ScenarioError if it cannot be read or is not YAML. */
export function readWritten(path: string): Written | null {
  const read = readText(path);
  if ('problem' in read) throw new ScenarioError([read.problem]);
  if (readResolved(read.text, path) !== null) return null;
  const { source, problems } = parseSource(path, read.text);
  if (source === undefined) throw new ScenarioError(problems);
  return source.data;
}

/** What it comes to; null if something is wrong with it. `path` is where included files are relative to. */
export function resolveWritten(written: Written, path: string): ResolvedScenario | null {
  try {
    // JSON is YAML, too.
    return loadScenarioText(JSON.stringify(written), path);
  } catch (error) {
    if (error instanceof ScenarioError) return null;
    throw error;
  }
}
