/** Only boards tell partners of a bridge's removal, so a scenario that proposes one runs with them. */
import { MAX_ADMITTED } from '../../../core/documents/documents.ts';
import type { ResolvedScenario } from '../resolved.ts';
import type { ResolvedGovernance } from './resolved-governance.ts';

type Federation = Pick<ResolvedScenario, 'clusters' | 'nodes'>;

export function removesBridge(
  { changes }: ResolvedGovernance['proposals'][number],
  { nodes }: Federation,
): boolean {
  return changes.some(
    ({ what, value, node }) =>
      what === 'node' &&
      value === 0 &&
      nodes.some(({ name, types }) => name === node && types.includes('bridge')),
  );
}

export function allowsBoards({ clusters, nodes }: Federation): boolean {
  return clusters.every(
    ({ name, detector = 'swim' }) =>
      detector === 'swim' && nodes.filter(({ cluster }) => cluster === name).length <= MAX_ADMITTED,
  );
}

/** Turns boards on if a proposal removes a bridge, there is another cluster to tell, and the clusters allow boards. */
export function withNeededBoards(scenario: ResolvedScenario): ResolvedScenario {
  const { clusters } = scenario;
  const proposals = clusters.flatMap(({ governance }) => governance?.proposals ?? []);
  const isNeeded = clusters.length > 1 && proposals.some((one) => removesBridge(one, scenario));
  return isNeeded && allowsBoards(scenario) ? { ...scenario, hasBoards: true } : scenario;
}
