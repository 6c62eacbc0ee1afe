import { hashScenario } from './hash.ts';
import type { ResolvedScenario } from './resolved.ts';
import { ScenarioError } from './scenario-error.ts';
import type { Problem } from '../../formats/problem-report.ts';
import { problemOfFile, isResolved } from '../../formats/source.ts';
import { upgradeScenario } from '../../migrations/results/scenarios.ts';

/** A resolved scenario with its hash. `watershed resolve` prints this format, and saved runs and failures use it. */
export interface ResolvedFile {
  readonly hash: string;
  readonly scenario: ResolvedScenario;
}

export function wrapResolved(scenario: ResolvedScenario): ResolvedFile {
  return { hash: `sha256:${hashScenario(scenario)}`, scenario };
}

/** Parses a JSON object. Returns null for any other text. */
function jsonFieldsOf(text: string): Readonly<Record<string, unknown>> | null {
  if (!/^\s*\{/.test(text)) return null;
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    return null;
  }
}

/**
 * Reads a resolved scenario, or returns null if the text is not one. The hash check replaces field validation. Throws
 * ScenarioError if the file was truncated or edited.
 */
export function readResolved(text: string, path: string): ResolvedScenario | null {
  const fields = jsonFieldsOf(text);
  if (fields === null && isResolved(text))
    throw new ScenarioError([problemOf(path, 'this resolved scenario is truncated or corrupt')]);
  const { hash, scenario } = (fields ?? {}) as Partial<ResolvedFile>;
  if (typeof hash !== 'string' || typeof scenario !== 'object' || scenario === null) return null;
  if (scenario.format !== 1)
    throw new ScenarioError([problemOf(path, 'this resolved scenario is not in format 1')]);
  if (hash !== `sha256:${hashScenario(scenario)}`) {
    const changed = 'this file was edited, so its hash no longer matches. Edit the original YAML instead';
    throw new ScenarioError([problemOf(path, changed)]);
  }
  return upgradeScenario(scenario);
}

function problemOf(file: string, found: string): Problem {
  return problemOfFile(file, found, 'a file that `watershed resolve`, `run` or `shrink` wrote');
}
