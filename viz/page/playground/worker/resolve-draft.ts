/** Resolves a scenario from files in memory, and rejects scenarios that a browser cannot run. */
import { withSwarm } from '../../../../sim/explore/generators/storm.ts';
import { DataError } from '../../../../sim/scenario/data/data-error.ts';
import { resolveScenarioText, type ScenarioFiles } from '../../../../sim/scenario/resolve-text.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { ScenarioError } from '../../../../sim/scenario/scenario-error.ts';
import type { Problem } from '../../../../formats/problem-report.ts';
import { parseSource, problemOfFile, SourcePath } from '../../../../formats/source.ts';
import { decodeText } from '../../../../formats/text-encoding.ts';
import type { Draft } from '../messages.ts';

/** A browser tab holds the simulation and its whole recording in memory. */
const MAX_NODES = 5_000;
const OPEN_IT = 'choose "Open files" and select it together with the scenario';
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
  if (scenario.aggregate !== undefined)
    refuse(
      'fidelity',
      'the playground simulates only at the message level; use watershed run for "fidelity: aggregate"',
    );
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

function filesOf({ files }: Draft): ScenarioFiles {
  // A browser does not reveal the folders of opened files, so a path also matches by its last part.
  const find = (name: string): string => (Object.hasOwn(files, name) ? name : name.replace(/^.*[/\\]/, ''));
  const read = (name: string): string | Uint8Array | null =>
    Object.hasOwn(files, name) ? files[name] : null;
  return {
    find: (_main, name) => find(name),
    isSame: (one, other) => one === other,
    readText: (path) => {
      const content = read(path);
      if (content === null)
        return { problem: problemOfFile(path, 'the playground does not have this file', '') };
      const decoded = typeof content === 'string' ? { text: content } : decodeText(content);
      return 'text' in decoded ? decoded : { problem: problemOfFile(path, decoded.fault, '') };
    },
    alternatives: () => ({
      expected: `a built-in file. To use your own, ${OPEN_IT}`,
      names: Object.keys(files).filter((name) => /\.ya?ml$/.test(name)),
    }),
    readData: (_main, name) => {
      const content = read(find(name));
      if (content === null) throw new DataError(0, `the playground does not have this data file; ${OPEN_IT}`);
      return content;
    },
  };
}
