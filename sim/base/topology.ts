import graphology from 'graphology';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import type { ResolvedNode, ResolvedScenario } from '../scenario/resolved.ts';

function createPeeringGraph(scenario: ResolvedScenario): InstanceType<typeof graphology.UndirectedGraph> {
  const graph = new graphology.UndirectedGraph();
  for (const { name, region } of scenario.clusters) graph.addNode(name, { region });
  for (const { between } of scenario.peerings) graph.mergeEdge(...between);
  return graph;
}

/** Lists single points of failure (R3-1): roles with one node, peerings with one bridge session, and unpeered clusters. */
export function findSinglePoints(scenario: ResolvedScenario): string[] {
  const graph = createPeeringGraph(scenario);
  const counts = countTypes(scenario);
  const countOf = (cluster: string, type: string): number => counts.get(`${cluster} ${type}`) ?? 0;
  const findings = NODE_TYPES.flatMap((type) => {
    const clusters = scenario.clusters.filter(({ name }) => countOf(name, type) === 1);
    return clusters.length === 0 ? [] : [`one ${type} only: ${listSome(clusters.map(({ name }) => name))}`];
  });
  const alone = scenario.clusters.filter(({ name }) => graph.degree(name) === 0);
  if (scenario.clusters.length > 1 && alone.length > 0)
    findings.push(`no peering: ${listSome(alone.map(({ name }) => name))}`);
  const hanging = scenario.peerings.filter(
    ({ between: [left, right] }) => countOf(left, 'bridge') * countOf(right, 'bridge') === 1,
  );
  if (hanging.length > 0)
    findings.push(`one session only: ${listSome(hanging.map(({ between }) => between.join('–')))}`);
  return findings;
}

const MAX_NAMED = 12;

function listSome(names: readonly string[]): string {
  const rest = names.length - MAX_NAMED;
  return rest <= 0 ? names.join(', ') : `${names.slice(0, MAX_NAMED).join(', ')} and ${rest} more`;
}

/** Counts nodes, keyed by `"<cluster> <type>"`. */
function countTypes({ nodes }: ResolvedScenario): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { cluster, types } of nodes)
    for (const type of types) counts.set(`${cluster} ${type}`, (counts.get(`${cluster} ${type}`) ?? 0) + 1);
  return counts;
}

/** Returns true if a scaling policy controls the node. Nodes with other roles hold state or carry others' requests. */
export function isScalable({ types, joinsUs, leavesUs }: ResolvedNode): boolean {
  return types.every((type) => type === 'compute') && joinsUs === undefined && leavesUs === undefined;
}
