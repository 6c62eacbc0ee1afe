/** Writes the revocation lists that members and operators send to partners (revocation-lists.ts). */
import type { Node } from '../feature/node.ts';
import type { Archive } from '../governance/log/archive.ts';
import { findActiveEffects } from '../governance/rules/effects.ts';
import { clusterArchiveOf } from '../governance/state.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Ruling } from '../rulings/ruling.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import { isRemoved, presentSinceWallUs } from '../trust/genesis.ts';
import type { Board } from './board.ts';
import { relationsOf, type Relation } from './relations.ts';
import { rulingsOf } from './renewal.ts';
import { countResolutions } from './report-writer.ts';
import { writeLog } from './reported-log.ts';
import { hashOf, MAX_BRIDGE_RULINGS, revocationListShape, type RevocationList } from './shapes.ts';
import { knownBridgesOf } from './standing.ts';

/** A cluster's founding record and its decisions. */
interface Log {
  readonly genesis: Genesis;
  readonly archive: Archive | null;
}

export function writeRevocationList(
  { ids, genesis, record }: Board,
  log: Log,
  rulings: readonly Ruling[],
  relation: Relation,
): RevocationList {
  return {
    from: genesis,
    to: relation.genesis,
    decisions: log.archive === null ? '' : writeLog(ids, log.genesis, log.archive),
    record,
    rulings: rulings.slice(0, MAX_BRIDGE_RULINGS),
    revocations: relation.ownRevocations,
  };
}

/** A list that is due. Its `key` changes whenever the partner must hear of it again. */
interface DueList {
  readonly list: RevocationList;
  readonly key: string;
}

/** Keeps a node's lists up to date. A cluster that has never taken a right away has none. */
export class RevocationWriter {
  private inputs: readonly unknown[] = [];
  private lists: readonly DueList[] = [];

  listsOf(board: Board, node: Node): readonly DueList[] {
    if (board.partners.size === 0) return [];
    const archive = clusterArchiveOf(node);
    const inputs = [board.revision, node.config, archive?.chain.head];
    if (inputs.some((one, i) => one !== this.inputs[i])) this.lists = writeDueLists(board, node, archive);
    this.inputs = inputs;
    return this.lists;
  }
}

function writeDueLists(board: Board, node: Node, archive: Archive | null): DueList[] {
  const { ids, authority, record } = board;
  const bridges = everListedBridges(board);
  const rulings = bridges.flatMap((peer) => rulingsOf(node).get(peer) ?? []).filter(({ audit }) => !audit);
  const hasDropped = bridges.length > (record?.bridges.length ?? 0);
  const isNeeded =
    rulings.length > 0 || hasDropped || (archive !== null && takesRights(archive, bridges, board.wallUs));
  // A decision can begin or end without a new entry in the log.
  const inForce = [presentSinceWallUs(authority), bridges.filter((peer) => isRemoved(authority, peer))];
  return relationsOf(board)
    .filter(({ ownRevocations }) => isNeeded || ownRevocations.length > 0)
    .map((relation) => {
      const list = writeRevocationList(board, { genesis: node.given.genesis, archive }, rulings, relation);
      const addresses = knownBridgesOf(relation.partner).map(({ address }) => address);
      return {
        list,
        key: [hashOf('revocations', revocationListShape, list, ids), inForce, addresses].join(' '),
      };
    });
}

function everListedBridges({ complete }: Board): Peer[] {
  return [...new Set(complete.flatMap(({ terms }) => terms.record?.bridges ?? []).map(({ peer }) => peer))];
}

/** Returns true if a log has changed the operators, removed one of these bridges or settled a fork. */
function takesRights(archive: Archive, bridges: readonly Peer[], wallUs: number): boolean {
  const { terms, removals } = findActiveEffects(archive.chain, wallUs);
  const hasRemoved = (removals ?? []).some(({ node }) => bridges.includes(node));
  return terms.length > 1 || hasRemoved || countResolutions(archive) > 0;
}
