/**
 * Some decisions take their full effect only through boards, which every pilot has. Boards tell partners of a removed bridge
 * and of new operators, and they carry the attestations that a removal voids or that need an audit.
 */
import { MAX_ADMITTED } from '../../../core/documents/documents.ts';
import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import { SourcePath, type Source } from '../../../formats/source.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedCluster, ResolvedScenario } from '../resolved.ts';
import type { ResolvedGovernance } from './resolved-governance.ts';

type Federation = Pick<ResolvedScenario, 'clusters' | 'nodes'>;
type Proposal = ResolvedGovernance['proposals'][number];

const CARRIED_BY_BOARDS: readonly ChangeName[] = ['admit-operator', 'remove-operator', 'threshold', 'audits'];

function listProposals({ clusters }: Federation): Proposal[] {
  return clusters.flatMap(({ governance }) => governance?.proposals ?? []);
}

export function removesBridge({ changes }: Proposal, { nodes }: Federation): boolean {
  return changes.some(
    ({ what, value, node }) =>
      what === 'node' &&
      value === 0 &&
      nodes.some(({ name, types }) => name === node && types.includes('bridge')),
  );
}

/** Returns the first proposal that removes a bridge, if there is another cluster to tell. */
function findBridgeRemoval(federation: Federation): Proposal | undefined {
  if (federation.clusters.length < 2) return undefined;
  return listProposals(federation).find((one) => removesBridge(one, federation));
}

/** Returns the first proposal that would have another effect without boards. */
export function findProposalForBoards(federation: Federation): Proposal | undefined {
  return listProposals(federation).find(({ changes }) =>
    changes.some(({ what, value }) => CARRIED_BY_BOARDS.includes(what) || (what === 'node' && value === 0)),
  );
}

interface Obstacle {
  readonly key: 'detector' | 'nodes';
  readonly cause: string;
  readonly remedy: string;
}

function listObstacles({ name, detector = 'swim' }: ResolvedCluster, { nodes }: Federation): Obstacle[] {
  const obstacles: Obstacle[] = [];
  if (detector !== 'swim')
    obstacles.push({ key: 'detector', cause: 'boards need a member list', remedy: 'swim' });
  if (nodes.filter(({ cluster }) => cluster === name).length > MAX_ADMITTED) {
    const cause = `a board admits at most ${MAX_ADMITTED} nodes`;
    obstacles.push({ key: 'nodes', cause, remedy: 'fewer nodes' });
  }
  return obstacles;
}

export function allowsBoards(federation: Federation): boolean {
  return federation.clusters.every((cluster) => listObstacles(cluster, federation).length === 0);
}

/**
 * Returns true if a scenario runs with boards, and reports the clusters that cannot have them.
 * @param stated the value of the key `boards`
 */
export function resolveBoards(
  stated: boolean | undefined,
  federation: Federation,
  main: Source,
  problems: Problems,
): boolean {
  const proposal = problems.isAggregate ? undefined : findProposalForBoards(federation);
  const removal = problems.isAggregate ? undefined : findBridgeRemoval(federation);
  if (stated === false && removal !== undefined)
    problems.add(
      new SourcePath(main, ['boards']),
      `without boards, partners never learn that the proposal ${removal.name} removes a bridge`,
      '"boards: true"',
    );
  else if (stated === false && proposal !== undefined)
    problems.notes.push(
      `without boards, the proposal ${proposal.name} changes no attestation, and partners do not learn of it`,
    );
  if (!(stated ?? proposal !== undefined)) return false;
  for (const cluster of federation.clusters)
    for (const { key, cause, remedy } of listObstacles(cluster, federation))
      problems.add(
        new SourcePath(main, ['clusters', cluster.name, key]),
        stated === true ? cause : `${cause}, and the proposal ${proposal!.name} needs boards`,
        removal === undefined ? `${remedy}, or "boards: false"` : remedy,
      );
  return true;
}

/** Turns boards on if a fault schedule removes a bridge. Its other proposals also run without them, to test admission by ticket. */
export function withBoardsForBridges(scenario: ResolvedScenario): ResolvedScenario {
  const isNeeded = findBridgeRemoval(scenario) !== undefined && allowsBoards(scenario);
  return isNeeded ? { ...scenario, hasBoards: true } : scenario;
}
