/** The handlers of the cluster routes. Each takes and returns JSON, and throws ClusterError. */
import { list, peer as peerShape } from '../../core/kernel/shape.ts';
import { certificateShape, MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { fieldsOf, fromJson } from '../base/json-shape.ts';
import { documentsToJson, readDocuments } from '../folder/documents.ts';
import { describeDecisions } from '../http/cluster/decisions-http.ts';
import { findUsable, formatInvitation, issue, parseInvitation } from './invitations.ts';
import { currentRecordOf, knowsCluster } from '../../core/board/relations.ts';
import { findLongerLog } from '../../core/board/lost-decisions.ts';
import { RefusedReport } from '../../core/board/reports.ts';
import type { BoardReplica } from './board-replica.ts';
import {
  batchShape,
  boardShape,
  cardShape,
  ClusterError,
  draftsShape,
  draftStatesShape,
  jsonOf,
  MAX_BATCHES,
} from '../../core/board/shapes.ts';
import { validCertificateOf, hasAddress, memberCardsOf } from '../../core/board/supply.ts';
import { explain } from '../../core/wording/reason.ts';
import { fetchBootNumber, listDraftStates, receiveDraft } from './drafts.ts';
import { rulingShape } from '../../core/rulings/ruling.ts';
import { listDeadlines } from './deadlines.ts';
import { rulingsOf } from '../../core/board/renewal.ts';
import { draftFactsShape } from '../client/entry-facts.ts';
import { listDraftFacts } from './draft-facts.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** For an operator or the node's owner: returns the board, with the decision log that is needed to verify it. */
export function view(replica: BoardReplica): object {
  const { live, board, users } = replica;
  const { format, node, wallMs, genesis, names, documents, endorsements, suspended, discarded, tariffs } =
    describeDecisions(live);
  const states = listDraftStates(replica);
  return {
    format: 1,
    decisions: {
      format,
      node,
      wallMs,
      genesis,
      names,
      documents,
      endorsements,
      suspended,
      discarded,
      tariffs,
    },
    admissionUs: live.driver.node.config.parameters.admissionUs,
    board: board.toJson(),
    draftStates: jsonOf(draftStatesShape, states, live.ids),
    draftFacts: jsonOf(draftFactsShape, listDraftFacts(replica, states), live.ids),
    rulings: [...rulingsOf(live.driver.node).values()]
      .flat()
      .map((one) => jsonOf(rulingShape, one, live.ids)),
    deadlines: listDeadlines(live.driver.node, board, null),
    gateway: users?.invitation ?? null,
    gatewayWarning: users?.addressWarning ?? null,
  };
}

/**
 * For an operator or the node's owner: stores signed batches and drafts, and returns the new view. The reply also has the
 * boot numbers of the requested validators.
 */
export async function submit(replica: BoardReplica, body: Fields): Promise<object> {
  const { ids } = replica.live;
  const batches = fromJson(list(batchShape, MAX_BATCHES), body['batches'], ids, 'batches');
  const drafts = fromJson(draftsShape, body['drafts'] ?? [], ids, 'drafts');
  const validators = fromJson(list(peerShape, MAX_OPERATORS), body['validators'] ?? [], ids, 'validators');
  const boots = await Promise.all(validators.map((one) => fetchBootNumber(replica, one)));
  const errors = batches.map((batch) => replica.board.mergeBatch(batch));
  for (const draft of drafts) errors.push(await receiveDraft(replica, draft));
  await replica.store();
  return { ...view(replica), faults: errors.flatMap((one) => one ?? []).map(explain), boots };
}

/** For an operator or the node's owner: issues an invitation with this node as the sponsor. */
export async function invite(replica: BoardReplica, body: Fields): Promise<{ line: string }> {
  const { live, board } = replica;
  const purpose = body['purpose'] === 'peer' ? 'peer' : 'join';
  const { address } = live.driver.node.given;
  if (purpose === 'peer' || !replica.isFounding) checkMember(replica);
  if (purpose === 'peer') replica.partners.checkBridge();
  if (!hasAddress({ address }))
    throw new ClusterError(`${live.config.name} has no address; invite from a node that others can reach`);
  const { secret, issued } = issue(replica.invitations, purpose);
  replica.invitations = issued;
  await replica.store();
  return {
    line: formatInvitation({ purpose, address, sponsor: live.identity.id, genesis: board.genesis, secret }),
  };
}

/** For an operator or the node's owner: makes this bridge exchange reports with the bridge in an invitation. */
export async function introduce(replica: BoardReplica, body: Fields): Promise<object> {
  const { genesis, sponsor, address, secret } = parseInvitation(String(body['line']), 'peer');
  checkMember(replica);
  if (genesis === replica.board.genesis)
    throw new ClusterError("this is your own cluster's invitation; give it to the other cluster's operator");
  await replica.partners.exchange(genesis, { id: sponsor, address }, secret);
  await replica.store();
  await replica.sync.withAllMembers();
  return view(replica);
}

/** For a node with an invitation: stores its application, and returns the cluster's founding documents. */
export async function apply(replica: BoardReplica, body: Fields, id: string): Promise<object> {
  const { live, board } = replica;
  const { ids } = live;
  const invitation = findUsable(replica.invitations, 'join', body['secret'], id);
  if (!replica.isFounding) checkMember(replica);
  const founding = readDocuments(live.folder, ids)!;
  const documents = documentsToJson(
    { ...founding, certificate: null, attestations: [], vouches: [], seeds: [], record: null, peerings: [] },
    ids,
  );
  if (fieldsOf(body['card'], 'card')['node'] !== id)
    throw new ClusterError('the application describes a different node than its sender');
  const card = fromJson(cardShape, body['card'], ids.forStrangers, 'card');
  if (isRemoved(board.authority, card.node))
    throw new ClusterError(
      'the operators have removed this node; create a new one with `watershed node init`',
    );
  const named = replica.isFounding ? [...board.cards.values()] : memberCardsOf(board);
  if (named.some(({ node, name }) => name === card.name && node !== card.node))
    throw new ClusterError(`the cluster already has a node named ${card.name}; change the name in node.yaml`);
  if (!board.mergeCard(card))
    throw new ClusterError("the application is invalid or the board is full; check this machine's clock");
  invitation.usedBy = id;
  await replica.store();
  replica.log.info({ applicant: card.name, id }, 'a node has applied; the operators can sign its admission');
  return { documents, isAdmitted: board.grants.has(card.node), needed: board.authority.threshold };
}

/**
 * For an applicant node: returns its certificate and the board, but only once the operators have signed. It then takes the
 * node's present card. Unlike the application, that lists the node's models, which are thus known before they are offered.
 */
export function admission({ live, board, applicantBoots }: BoardReplica, body: Fields, id: string): object {
  const peer = live.ids.find(id);
  if (peer !== null && board.cards.has(peer)) applicantBoots.record(peer, body['bootNumber']);
  const certificate = validCertificateOf(board, peer);
  if (certificate !== null) {
    if (body['card'] !== undefined)
      board.mergeCard(fromJson(cardShape, body['card'], live.ids.forStrangers, 'card'));
    return { certificate: jsonOf(certificateShape, certificate, live.ids), board: board.toJson() };
  }
  if (
    board.members.some(({ grant }) => grant.subject === peer) ||
    board.applications.some(({ node }) => node === peer)
  )
    return {};
  throw new ClusterError(
    'this node has no admission or open application; ask for an invitation and run `watershed node join`',
  );
}

/** For a member: merges its board, or returns this node's board if the digests differ. */
export function sync(replica: BoardReplica, body: Fields, id: string): object {
  const { board, live } = replica;
  if (body['board'] === undefined) {
    const { digest } = board;
    return body['digest'] === digest ? { digest } : { digest, board: board.toJson() };
  }
  board.merge(fromJson(boardShape, body['board'], live.ids, 'board'), live.ids.find(id));
  return {};
}

/** For a bridge of a partner, or of a cluster with an invitation: merges its report and returns this cluster's. */
export async function report(replica: BoardReplica, body: Fields, id: string): Promise<object> {
  const { board, live, partners } = replica;
  const { ids } = live;
  const invitation =
    body['secret'] === undefined ? null : findUsable(replica.invitations, 'peer', body['secret'], id);
  checkMember(replica);
  partners.checkBridge();
  if (fieldsOf(body['report'], 'report')['bridge'] !== id)
    throw new ClusterError('the report names a different bridge than its sender');
  let genesis: string;
  try {
    genesis = partners.receive(body['report'], (sender) => {
      if (!knowsCluster(board, sender) && invitation?.usedBy !== '')
        throw new ClusterError('this cluster does not know yours; ask for an invitation to peer');
    });
  } catch (error) {
    const lostLog = error instanceof RefusedReport ? partners.findLostLog(body['report']) : null;
    if (lostLog === null) throw error;
    return { lostLog };
  }
  const { bridges } = currentRecordOf(board.partners.get(genesis)!);
  if (!bridges.some(({ peer }) => ids.idOf(peer) === id))
    throw new ClusterError("this node is not a bridge in its cluster's latest record");
  if (invitation !== null) {
    invitation.usedBy = id;
    await replica.store();
  }
  partners.receiveCouncils(genesis, body['councils']);
  return {
    report: partners.reportFor(genesis),
    councils: partners.councilsFor(genesis),
    lostLog: findLongerLog(board.partners.get(genesis)!),
  };
}

function checkMember({ isMember, isRunning, live }: BoardReplica): void {
  if (!isMember || !isRunning)
    throw new ClusterError(
      `${live.config.name} is not a member of its cluster yet; \`watershed node status\` on its machine says why`,
    );
}
