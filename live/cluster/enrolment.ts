/** Gives a node's folder its first documents, by founding a cluster or by applying to one. The node need not be running. */
import type { Genesis } from '../../core/schema/admission-documents.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { findGenesisError, genesisHash } from '../../core/trust/genesis.ts';
import { LiveIds, readIdentity, type Identity } from '../base/identity.ts';
import { documentsFromJson, readDocuments, writeDocuments } from '../folder/documents.ts';
import { addressOf } from '../folder/node-config.ts';
import { readSettings } from '../folder/settings.ts';
import { signCard } from '../../core/board/board.ts';
import type { Invitation } from './invitations.ts';
import { callPeer } from './peer-calls.ts';
import { cardShape, ClusterError, EMPTY_BOARD, jsonOf, type Card } from '../../core/board/shapes.ts';
import { writeState } from './state-file.ts';
import { hasAddress } from '../../core/board/supply.ts';
import { type LiveBoard, liveBoard, signerOf, wallUs } from './live-board.ts';
import { explain } from '../../core/wording/reason.ts';

export interface Founding {
  readonly name: string;
  /** Defaults to the node's region. */
  readonly region?: string | undefined;
  /** The operators' ids. */
  readonly operators: readonly string[];
  readonly threshold: number;
  readonly parameters: Parameters;
}

/** Founds a cluster whose first node waits for its admission. `sign` may add signatures before anything is written. */
export function foundCluster(
  folder: string,
  founding: Founding,
  sign: (board: LiveBoard) => void,
): LiveBoard {
  const ids = new LiveIds([]);
  const settings = readSettings(folder);
  const identity = readIdentity(folder);
  const held = readDocuments(folder, ids);
  if (held !== null) throw alreadyEnrolled(folder, held.genesis);
  if (founding.operators.includes(identity.id))
    throw new ClusterError("a node's key cannot be an operator's; create one with `watershed cluster key`");
  const operators = founding.operators.map((id) => ids.peerOf(id));
  const { name: cluster, region = settings.region, threshold, parameters } = founding;
  const genesis = { cluster, region, operators, threshold };
  const error = findGenesisError(genesis);
  if (error !== null) throw new ClusterError(explain(error));
  const board = liveBoard(ids, () => genesis);
  const card = applicationOf(folder, identity, board.genesis, ids);
  if (!hasAddress(card))
    throw new ClusterError('the first node needs an address, so that others can join; set one in node.yaml');
  board.mergeCard(card);
  sign(board);
  // A running node boots as soon as documents.json exists, so that file is written last.
  writeState(folder, { board: board.contents, invitations: [], hasLeft: false }, ids);
  const none = {
    certificate: null,
    attestations: [],
    vouches: [],
    seeds: [],
    record: null,
    peerings: [],
    seedBridges: [],
  };
  const trusted = { attestors: operators, publishers: operators };
  writeDocuments(folder, { genesis, ...none, ...trusted, models: [], parameters }, ids);
  return board;
}

export interface ApplicationResult {
  readonly cluster: string;
  /** The node's id. */
  readonly id: string;
  /** True if the folder already belonged to this cluster. */
  readonly isReturning: boolean;
  /** True if the operators have admitted this node before. */
  readonly isAdmitted: boolean;
}

/** Sends the node's application to the sponsor in the invitation, and stores the cluster's founding documents. */
export async function applyToCluster(folder: string, invitation: Invitation): Promise<ApplicationResult> {
  const ids = new LiveIds([]);
  readSettings(folder);
  const identity = readIdentity(folder);
  const { sponsor, address, secret } = invitation;
  const held = readDocuments(folder, ids);
  if (held !== null && genesisHash(ids, held.genesis) !== invitation.genesis)
    throw alreadyEnrolled(folder, held.genesis);
  if (sponsor === identity.id)
    throw new ClusterError('this node issued the invitation itself; use it on the node that should join');
  const card = jsonOf(cardShape, applicationOf(folder, identity, invitation.genesis, ids), ids);
  const answer = await callPeer(identity, { id: sponsor, address }, 'apply', { secret, card });
  const documents = documentsFromJson(answer['documents'], ids, address);
  if (genesisHash(ids, documents.genesis) !== invitation.genesis)
    throw new ClusterError(`${address} does not belong to the cluster that the invitation names`);
  const seeds = [{ peer: ids.peerOf(sponsor), address }];
  if (held === null) writeState(folder, { board: EMPTY_BOARD, invitations: [], hasLeft: false }, ids);
  writeDocuments(folder, { ...(held ?? documents), seeds }, ids);
  const { cluster } = documents.genesis;
  return { cluster, id: identity.id, isReturning: held !== null, isAdmitted: answer['isAdmitted'] === true };
}

/** The running node adds its models to the card. */
function applicationOf(folder: string, identity: Identity, genesis: string, ids: LiveIds): Card {
  const settings = readSettings(folder);
  const { name, roles, region } = settings;
  const own = { node: ids.peerOf(identity.id), name, roles, region, address: addressOf(settings) };
  return signCard(
    { genesis, ...own, models: [], hasLeft: false, issuedWallUs: wallUs() },
    signerOf(identity, ids),
  );
}

function alreadyEnrolled(folder: string, { cluster }: Genesis): ClusterError {
  return new ClusterError(
    `${folder} already belongs to the cluster ${cluster}, and its data stays with that cluster; create another node with \`watershed node init\``,
  );
}
