/** Resolves a scenario from files in memory, and rejects scenarios that a browser cannot run. */
import { withSwarm } from '../../../../sim/generators/fault-schedule.ts';
import { resolveScenarioText } from '../../../../sim/scenario/resolve-text.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { ScenarioError } from '../../../../sim/scenario/scenario-error.ts';
import type { Problem } from '../../../../formats/problem-report.ts';
import { parseSource, problemOfFile, SourcePath } from '../../../../formats/source.ts';
import { filesOf } from '../draft-files.ts';
import type { Draft } from '../messages.ts';

/** A browser tab holds the simulation and its whole recording in memory. */
const MAX_NODES = 5_000;
const NO_EXTENSIONS = 'the playground cannot load extensions; use watershed run with --extension';

/** Throws ScenarioError. */
export function resolveDraft(draft: Draft): ResolvedScenario {
  const { name, text } = draft;
  let scenario: ResolvedScenario;
  try {
    scenario = resolveScenarioText(text, name, {}, withSwarm, filesOf(draft));
  } catch (error) {
    throw error instanceof ScenarioError
      ? new ScenarioError(error.problems.map(withoutExtensionFlag))
      : error;
  }
  const refuse = (key: string, found: string): never => {
    const { source } = parseSource(name, text);
    const place =
      source !== undefined && key in source.data ? new SourcePath(source, [key]).locate(true) : {};
    throw new ScenarioError([{ ...problemOfFile(name, found, ''), ...place }]);
  };
  if (scenario.extensions !== undefined)
    refuse('extensions', `this scenario needs ${scenario.extensions[0].name}, and ${NO_EXTENSIONS}`);
  if (scenario.nodes.length > MAX_NODES)
    refuse(
      'clusters',
      `this scenario has ${scenario.nodes.length} nodes, and the playground runs at most ${MAX_NODES}; use watershed run`,
    );
  return scenario;
}

function withoutExtensionFlag(problem: Problem): Problem {
  return { ...problem, hint: problem.hint.replace('pass its file with --extension', NO_EXTENSIONS) };
}
