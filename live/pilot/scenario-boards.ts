/** Brings each cluster's board into line with the scenario. A start signs only what has changed or is due for renewal. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { offersOf, revocationsOf } from '../../core/board/batches.ts';
import { signCard } from '../../core/board/board.ts';
import { relationsOf } from '../../core/board/relations.ts';
import { hashOf, reportTermsShape, type Admission, type Offer } from '../../core/board/shapes.ts';
import { peeringHash } from '../../core/peering/peering.ts';
import type { ClusterTerms, PeeringTerms } from '../../core/schema/border-documents.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import { isRemoved, presentSinceWallUs } from '../../core/trust/genesis.ts';
import type { ResolvedNode, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { signHash, type Identity, type LiveIds } from '../base/identity.ts';
import { signerOf, wallUs, type LiveBoard } from '../cluster/live-board.ts';
import { isDue, MissingOperators, readBoard, signBatch } from './local-operators.ts';
import { shortNameOf } from './node-settings.ts';
import { reuseOrDraftPeering, type Warn } from './scheduled-documents.ts';
import { readAffiliation, type StoredNode } from './stored-node.ts';

export interface PlannedNode {
  readonly spec: ResolvedNode;
  readonly folder: string;
  readonly key: Identity;
  /** The URL of the peer port. */
  readonly address: string;
  readonly stored: StoredNode;
  /** The configuration that the simulator would give the node. Its documents are unsigned. */
  readonly draft: NodeConfig;
}

/** Returns the boards by cluster name. Throws MissingOperators if a first batch or a change of peerings cannot be signed. */
export function signBoards(
  scenario: ResolvedScenario,
  nodes: readonly PlannedNode[],
  federation: string,
  ids: LiveIds,
  warn: Warn,
): Map<string, LiveBoard> {
  const nodesOf = (cluster: string): PlannedNode[] => nodes.filter(({ spec }) => spec.cluster === cluster);
  const geneses = new Map(nodes.map(({ spec, draft }) => [spec.cluster, draft.genesis]));
  const boards = new Map(
    [...geneses].map(([name, genesis]) => [name, readBoard(nodesOf(name), genesis, ids)]),
  );
  const batches = [...boards.values()].flatMap(({ complete }) => complete);
  const revoked = new Set(batches.flatMap(revocationsOf).map(({ peering }) => peering));
  const signed = [
    ...batches.flatMap(({ terms }) => terms.peerings),
    ...nodes.flatMap(({ stored }) => stored.documents?.peerings ?? []).map(({ peering }) => peering),
  ];
  const peerings = scenario.peerings.map((wanted) =>
    reuseOrDraftPeering(wanted, { signed, revoked }, geneses, ids, warn),
  );
  for (const [name, board] of boards) {
    // Forget the clusters that the scenario has dropped or founded anew. Partners from `cluster peer` stay.
    for (const { name: other, genesis } of relationsOf(board))
      if (existsSync(attestorFolder(federation, other)) && boards.get(other)?.genesis !== genesis)
        board.partners.delete(genesis);
    const own = peerings.filter((terms) => isParty(terms, name));
    const offers = own.filter((terms) => findOffer(board, terms) === undefined);
    const revocations = relationsOf(board).flatMap(({ name: other, peering, revocation }) => {
      const isUnlisted = boards.has(other) && !own.some((terms) => isParty(terms, other));
      if (!isUnlisted || peering === null || revocation !== null) return [];
      warn(`the peering of ${name} with ${other} ends, because the scenario does not list it`);
      return [peeringHash(ids, peering)];
    });
    const admissions = enrol(board, nodesOf(name));
    const record = nextRecord(board, nodesOf(name)[0]!.draft.record!);
    const isRequired = board.record === null || offers.length + revocations.length > 0;
    if (!isRequired && admissions.length === 0 && isSameRecord(board.record!, record)) continue;
    try {
      signBatch(federation, board, { admissions, record, peerings: offers, revocations });
    } catch (error) {
      if (isRequired || !(error instanceof MissingOperators)) throw error;
      warn(`the admissions, trust levels and bridges of ${name} are not updated: ${error.message}`);
    }
  }
  for (const terms of peerings) {
    const left = boards.get(terms.left.cluster)!;
    const right = boards.get(terms.right.cluster)!;
    introduce(left, right, terms, nodes);
    introduce(right, left, terms, nodes);
  }
  return boards;
}

export function attestorFolder(federation: string, cluster: string): string {
  return join(federation, 'attestors', cluster);
}

/** Puts the nodes' cards on the board, and returns the admissions that need signatures. */
function enrol(board: LiveBoard, nodes: readonly PlannedNode[]): Admission[] {
  const { ids, genesis, grants, cards } = board;
  // A node that the scenario has dropped must not remain a seed. A node from `node join` sends its card again.
  for (const { node, hasLeft } of cards.values()) if (!hasLeft) cards.delete(node);
  return nodes.flatMap(({ spec, folder, key, address, stored: { state }, draft }) => {
    const { id: subject, types: roles, region } = draft.manifest;
    const { hasLeft, hasJoined } = state ? { ...state, hasJoined: false } : readAffiliation(folder, ids);
    const name = shortNameOf(spec);
    const models = draft.models.filter((model) => spec.installedModels.includes(model.name));
    const card = { genesis, node: subject, name, roles, region, address, models, hasLeft };
    cards.set(subject, signCard({ ...card, issuedWallUs: wallUs() }, signerOf(key, ids)));
    const grant = grants.get(subject);
    const listed = { subject, name, trust: spec.attestedTrust, runBy: spec.runBy ?? '' };
    const wanted = draft.certificate !== null || hasJoined ? listed : grant;
    if (wanted === undefined || isRemoved(board.authority, subject)) return [];
    const isCurrent = grant?.trust === wanted.trust && grant.runBy === wanted.runBy && !isDue(board, grant);
    return isCurrent ? [] : [wanted];
  });
}

/** Numbers the record as `cluster sign` does, so that either can replace the other's. */
function nextRecord({ record }: LiveBoard, draft: ClusterTerms): ClusterTerms {
  return {
    ...draft,
    version: { epoch: 1, version: Math.max(Date.now(), (record?.version.version ?? 0) + 1) },
  };
}

function isSameRecord(left: ClusterTerms, right: ClusterTerms): boolean {
  return isDeepStrictEqual([left.bridges, left.exports], [right.bridges, right.exports]);
}

function isParty({ left, right }: PeeringTerms, cluster: string): boolean {
  return left.cluster === cluster || right.cluster === cluster;
}

function findOffer({ complete, ids }: LiveBoard, terms: PeeringTerms): Offer | undefined {
  return complete.flatMap(offersOf).find((one) => peeringHash(ids, one.terms) === peeringHash(ids, terms));
}

/** Gives `to` a first report of `from`, in place of an invitation. The running bridges then exchange their own. */
function introduce(from: LiveBoard, to: LiveBoard, terms: PeeringTerms, nodes: readonly PlannedNode[]): void {
  const { ids, authority } = from;
  const record = from.record!;
  const bridges = record.bridges.map(({ peer }) => peer);
  const sender = nodes.find(({ draft }) => bridges.includes(draft.manifest.id));
  if (sender === undefined) return;
  const side = { offers: [findOffer(from, terms)!], revocations: [] };
  const report = {
    to: to.genesis,
    bridge: sender.draft.manifest.id,
    record,
    ...side,
    decisions: '',
    models: [],
    names: [],
    issuedWallUs: wallUs(),
  };
  to.partners.set(from.genesis, {
    report: { ...report, signature: signHash(sender.key, hashOf('report', reportTermsShape, report, ids)) },
    sinceWallUs: presentSinceWallUs(authority),
    removed: bridges.filter((peer) => isRemoved(authority, peer)),
    ...side,
    standing: null,
  });
}
