/** Collects the problems for the dashboard of `watershed live`. They come from the diagnosis of one node in each cluster. */
import type { Finding } from '../../formats/problem-groups.ts';
import { callAdmin } from '../folder/admin-socket.ts';
import { error, listNames, NEXT_STEP, shellWord, warning, type Problem } from '../ops/problem.ts';

/** A diagnosis takes up to 7 s if a member does not respond. */
const DIAGNOSIS_MS = 9_000;

export interface DiagnosedNode {
  readonly id: string;
  readonly name: string;
  readonly cluster: string;
  readonly types: readonly string[];
  /** The models that it has from the start. */
  readonly models: readonly string[];
  readonly folder: string;
  /** True if no process runs the node. */
  readonly isStopped: boolean;
}

/** Returns errors before warnings. */
export async function diagnoseFederation(nodes: readonly DiagnosedNode[]): Promise<Finding[]> {
  const clusters = [...new Set(nodes.map(({ cluster }) => cluster))];
  const diagnoses = await Promise.all(
    clusters.map((name) => diagnoseCluster(nodes.filter(({ cluster }) => cluster === name))),
  );
  const stopped = nodes.filter(({ isStopped }) => isStopped);
  const problems = (clusters.length === 1 ? diagnoses[0]! : nameClusters(clusters, diagnoses)).map(
    (problem) => withStartCommands(problem, diagnoses.flat(), stopped),
  );
  // A cluster needs some seconds to declare a node dead, and cannot do so once all its nodes have stopped.
  const unnoticed = stopped
    .filter(({ id }) => !problems.some(({ cause, absent }) => cause !== undefined && absent?.includes(id)))
    .map((node) => error('process', `${node.name} is not running.`, adviseStart([node])));
  // Other clusters see only the effects of an outage, so its cause comes first.
  const outages = problems.filter(({ cause }) => cause !== undefined);
  const all = [...unnoticed, ...outages, ...problems.filter(({ cause }) => cause === undefined)];
  return all.sort((left, right) => +(left.severity === 'warning') - +(right.severity === 'warning'));
}

/** Asks a gateway if one runs, because a gateway also knows how its members' requests have ended. */
async function diagnoseCluster(nodes: readonly DiagnosedNode[]): Promise<Problem[]> {
  const running = nodes.filter(({ isStopped }) => !isStopped);
  const asked = running.find(({ types }) => types.includes('gateway')) ?? running[0];
  if (asked === undefined) return [];
  try {
    return await callAdmin<Problem[]>(asked.folder, 'GET', '/problems', undefined, DIAGNOSIS_MS);
  } catch {
    const remedy = `If this persists, run \`watershed node status ${shellWord(asked.folder)}\`.`;
    return [
      warning('process', `The cluster's state is unknown, because ${asked.name} does not answer.`, remedy),
    ];
  }
}

/** Adds the clusters to each problem that names no node. They share a machine, so several can have the same problem. */
function nameClusters(clusters: readonly string[], diagnoses: readonly Problem[][]): Problem[] {
  const isSame = (left: Problem, right: Problem): boolean =>
    left.message === right.message && left.remedy === right.remedy;
  return diagnoses.flat().flatMap((problem, _, all) => {
    if (problem.cause !== undefined) return problem;
    if (all.find((other) => isSame(problem, other)) !== problem) return [];
    const affected = clusters.filter((_name, i) => diagnoses[i]!.some((other) => isSame(problem, other)));
    return { ...problem, message: `In ${listNames(affected.map((name) => ({ name })))}: ${problem.message}` };
  });
}

/** A node can only guess why another one is unreachable, but the launcher knows which processes have ended. */
function withStartCommands(
  problem: Problem,
  all: readonly Problem[],
  stopped: readonly DiagnosedNode[],
): Problem {
  const { cause, unoffered } = problem;
  const related = cause === undefined ? [] : all.filter((other) => other.cause === cause);
  const absent = new Set(related.flatMap((other) => other.absent ?? []));
  const isProvider = ({ cluster, models }: DiagnosedNode): boolean =>
    cluster === unoffered?.cluster && models.includes(unoffered.model);
  const nodes = stopped.filter((node) => absent.has(node.id) || isProvider(node));
  return nodes.length === 0 ? problem : { ...problem, remedy: adviseStart(nodes) };
}

function adviseStart(nodes: readonly DiagnosedNode[]): string {
  const commands = nodes.map(({ folder }) => `\`watershed node start ${shellWord(folder)}\``);
  const where = nodes.length === 1 ? 'in another terminal' : 'each in its own terminal';
  return `${NEXT_STEP} run ${commands.join(' and ')}, ${where}. Or restart \`watershed live\`, which starts all nodes.`;
}
