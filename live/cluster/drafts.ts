/** A node's part in signing charters and ledger entries: it checks drafts, stores signatures, and submits the documents. */
import { findWaitingError, fromDraft } from '../../core/board/waiting.ts';
import { tariffsOf } from '../../core/economy/ledger/accounts.ts';
import { ledgerStateOf } from '../../core/economy/ledger/validation.ts';
import {
  countNeeded,
  draftHash,
  signedDocumentOf,
  isDraftFor,
  councilCharterOf,
  foundingSeatOf,
} from '../../core/board/drafts.ts';
import {
  ClusterError,
  fingerprintOf,
  type Draft,
  type DraftState,
  type DraftTerms,
} from '../../core/board/shapes.ts';
import { hasAddress, validCertificateOf } from '../../core/board/supply.ts';
import { LEDGER_SUBMIT, LEDGER_SUBMITTED } from '../../core/economy/ledger.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_SUBMIT, GOVERNANCE_SUBMITTED } from '../../core/governance/governance.ts';
import { documentOf } from '../../core/governance/log/archive.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Node } from '../../core/node/node-state.ts';
import { needsFreshSignature } from '../../core/rollback/entries.ts';
import { because, explain, type Reason } from '../../core/wording/reason.ts';
import { readReply, sendRequest } from '../base/http-client.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { PeerAgent } from '../net/peer-tls.ts';
import type { BoardReplica } from './board-replica.ts';
import { findJoinedCouncil } from '../../core/governance/councils/following.ts';
import { relationsOf } from '../../core/board/relations.ts';
import { OWN_PROTOCOL_HEADER } from '../base/protocol.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';

const CALL_MS = 10_000;
const MAX_DESCRIPTION_BYTES = 1_000_000;

/** Describes the drafts that have not taken effect. Once a charter is in force, it omits the cluster's other charters. */
export function listDraftStates(replica: BoardReplica): DraftState[] {
  const { board, live } = replica;
  const { node } = live.driver;
  const ledger = node.features.ledger;
  return [...board.drafts]
    .filter(([, { terms }]) =>
      terms.charter?.council === null ? !node.config.decided : !isEntered(node, terms),
    )
    .map(([hash, { terms }]) => ({
      hash,
      fault: explain(findError(replica, terms) ?? ''),
      reverses: terms.entry?.kind === 'reversal' ? (ledger?.documents.get(terms.entry.entry) ?? null) : null,
    }));
}

/**
 * Stores an operator's signature, and submits the document if it is complete. Returns the error, or null.
 * Nodes never submit a draft unasked, because a node that has just joined would check it against an empty ledger.
 * They never submit a refund, which only a command that has read every gateway may enter (R2-14).
 */
export async function receiveDraft(replica: BoardReplica, draft: Draft): Promise<Reason | null> {
  const { board, live, console } = replica;
  const { node } = live.driver;
  const { terms } = draft;
  if (!isDraftFor(terms, board.genesis, board.authority)) return because('batch-other-cluster');
  if (isEntered(node, terms)) return null;
  const error = findError(replica, terms) ?? board.mergeDraft(draft);
  if (error !== null || terms.charter?.council || terms.entry?.kind === 'refund') return error;
  const held = board.drafts.get(draftHash(terms, board.ids))!;
  if (held.endorsements.length < countNeeded(terms, board.authority)) return null;
  const { charter, entry } = signedDocumentOf(held);
  const outsider = charter?.validators.find(
    ({ validator }) => validCertificateOf(board, validator) === null,
  )?.validator;
  if (outsider !== undefined)
    return because(
      'validator-unadmitted',
      board.cards.get(outsider)?.name ?? fingerprintOf(board.ids.idOf(outsider)),
    );
  const reply = await (charter === null
    ? console.order(LEDGER_SUBMIT, { documents: [entry!] })
    : console.order(GOVERNANCE_SUBMIT, { documents: [documentOf({ charter })] }));
  const isConfirmed = reply?.kind === LEDGER_SUBMITTED || reply?.kind === GOVERNANCE_SUBMITTED;
  const errors = isConfirmed ? reply.body.faults : undefined;
  return errors === undefined
    ? 'the node did not confirm the document; repeat the command'
    : errors[0] || null;
}

function findError({ board, live }: BoardReplica, terms: DraftTerms): Reason | null {
  const { node } = live.driver;
  if (terms.entry !== null && needsFreshSignature(node, terms.entry)) return because('needs-fresh-signature');
  const state = {
    pure: node.pure,
    founding: node.given.genesis,
    wallUs: board.wallUs,
    archive: node.features.governance?.scopes.get(CLUSTER)?.archive ?? null,
    tariffs: tariffsOf(node),
    ledger: ledgerStateOf(node),
  };
  const error = findWaitingError(state, fromDraft(node.pure, board.authority, { terms, endorsements: [] }));
  if (error !== null || !terms.charter?.council) return error;
  const { cluster, operators } = board.authority;
  const { operator, validator } = foundingSeatOf(terms.charter, cluster)!;
  return operators.includes(operator) && board.grants.has(validator) ? null : because('council-seat-foreign');
}

/** Passes a council's charter to the core, once every seat holder has signed it and the cluster has voted to join. */
export function submitCouncilCharter({ board, live, console }: BoardReplica): void {
  const state = live.driver.node.features.governance;
  const joined = state && findJoinedCouncil(state);
  if (!joined || state.scopes.has(joined.charter)) return;
  for (const draft of board.drafts.values()) {
    const charter = councilCharterOf(draft.terms, board.authority.cluster);
    if (
      charter?.validators.length !== draft.endorsements.length ||
      nameOf(board.ids, 'charter', charter) !== joined.charter
    )
      continue;
    console.ask(
      GOVERNANCE_SUBMIT,
      { documents: [documentOf({ charter: signedDocumentOf(draft).charter })] },
      () => true,
    );
  }
}

function isEntered({ features, pure }: Node, { charter, entry }: DraftTerms): boolean {
  if (charter === null) return features.ledger?.documents.has(nameOfDocument(pure, entry!)) === true;
  const id = nameOf(pure, 'charter', charter);
  const log = features.governance?.scopes.get(charter.council === null ? CLUSTER : id);
  return log?.archive.chain.id === id;
}

/** Asks a member, an applicant or a peered bridge for its boot number, which a charter names for each validator. Throws ClusterError. */
export async function fetchBootNumber(
  { board, live, applicantBoots }: BoardReplica,
  validator: Peer,
): Promise<number> {
  if (validator === live.driver.node.self) return live.bootNumber;
  const bridges = relationsOf(board)
    .filter(({ isPeered }) => isPeered)
    .flatMap(({ name, record }) =>
      record.bridges.map(({ peer, address }) => ({ peer, address, name: `of ${name}` })),
    );
  const card = board.cards.get(validator) ?? bridges.find(({ peer }) => peer === validator);
  if (card === undefined)
    throw new ClusterError('a validator must be a member or an applicant, or a peered bridge');
  const id = live.ids.idOf(validator);
  const agent = new PeerAgent(
    live.identity,
    id,
    false,
    hasAddress(card) ? undefined : () => live.transport.tunnelTo(id),
  );
  try {
    const url = new URL('/v1/node', hasAddress(card) ? card.address : 'https://outbound.invalid');
    const response = await sendRequest(url, {
      agent,
      headers: OWN_PROTOCOL_HEADER,
      signal: AbortSignal.timeout(CALL_MS),
    });
    const { bootNumber } = fieldsOf(
      parseJson(await readReply(response, MAX_DESCRIPTION_BYTES), 'its answer'),
      'its answer',
    );
    if (Number.isSafeInteger(bootNumber)) return bootNumber as number;
    throw new Error(`HTTP ${response.statusCode}`);
  } catch (error) {
    const reported = hasAddress(card) ? null : applicantBoots.find(validator);
    if (reported !== null) return reported;
    if (!hasAddress(card) && !board.grants.has(validator))
      throw new ClusterError(
        `the validator ${card.name} has no address, and has not reported to this node; check that it runs and sign at the node that invited it, or admit it first and sign the charter after it has joined`,
      );
    throw new ClusterError(
      `the validator ${card.name} does not answer (${(error as Error).message}); start it, or choose other nodes with --validator`,
    );
  } finally {
    agent.destroy();
  }
}
