/** A node's part in signing charters and ledger entries: it checks drafts, stores signatures, and submits the documents. */
import { findDraftFault } from '../../core/board/conflicts.ts';
import { countNeeded, draftHash, genesisOfDraft, signedDocumentOf } from '../../core/board/drafts.ts';
import {
  ClusterError,
  fingerprintOf,
  type Draft,
  type DraftState,
  type DraftTerms,
} from '../../core/board/shapes.ts';
import { hasAddress, validCertificateOf } from '../../core/board/supply.ts';
import { LEDGER_SUBMIT, type LedgerSubmitted } from '../../core/economy/ledger.ts';
import { nameOfDocument } from '../../core/economy/ledger/records.ts';
import type { Ledger } from '../../core/economy/ledger/state.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_SUBMIT } from '../../core/governance/governance.ts';
import { documentOf } from '../../core/governance/log/archive.ts';
import type { Scopes } from '../../core/governance/state.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Node } from '../../core/node/node-state.ts';
import { because, explain, type Reason } from '../../core/wording/reason.ts';
import { readReply, sendRequest } from '../base/http-client.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { PeerAgent } from '../net/peer-tls.ts';
import type { BoardReplica } from './board-replica.ts';

const CALL_MS = 10_000;
const MAX_DESCRIPTION_BYTES = 1_000_000;

/** Describes the drafts that have not taken effect. Once a charter is in force, it omits all other charters. */
export function listDraftStates({ board, live }: BoardReplica): DraftState[] {
  const { node } = live.driver;
  const ledger = node.features['ledger'] as Ledger | null;
  return [...board.drafts]
    .filter(([, { terms }]) => (terms.charter === null ? !isEntered(node, terms) : !node.config.decided))
    .map(([hash, { terms }]) => ({
      hash,
      fault: explain(findDraftFault(node, board.wallUs, terms) ?? ''),
      reverses: ledger?.documents.get(terms.entry?.reversal?.entry ?? '') ?? null,
    }));
}

/**
 * Stores an operator's signature, and submits the document if it is complete. Returns the error, or null.
 * Nodes never submit a draft unasked, because a node that has just joined would check it against an empty ledger.
 */
export async function receiveDraft(
  { board, live, console }: BoardReplica,
  draft: Draft,
): Promise<Reason | null> {
  const { node } = live.driver;
  const { terms } = draft;
  if (genesisOfDraft(terms) !== board.genesis) return because('batch-other-cluster');
  if (isEntered(node, terms)) return null;
  const fault = findDraftFault(node, board.wallUs, terms) ?? board.mergeDraft(draft);
  if (fault !== null) return fault;
  const held = board.drafts.get(draftHash(terms, board.ids))!;
  if (held.endorsements.length < countNeeded(terms, board.authority)) return null;
  const { charter, entry } = signedDocumentOf(held);
  const outsider = charter?.tellers.find(({ teller }) => validCertificateOf(board, teller) === null)?.teller;
  if (outsider !== undefined)
    return because(
      'validator-unadmitted',
      board.cards.get(outsider)?.name ?? fingerprintOf(board.ids.idOf(outsider)),
    );
  const reply = await (charter === null
    ? console.order(LEDGER_SUBMIT, { documents: [entry] })
    : console.order(GOVERNANCE_SUBMIT, { documents: [documentOf({ charter })] }));
  const { faults } = (reply?.body ?? {}) as Partial<LedgerSubmitted>;
  return faults === undefined
    ? 'the node did not confirm the document; repeat the command'
    : faults[0] || null;
}

function isEntered({ features, pure }: Node, { charter, entry }: DraftTerms): boolean {
  if (charter === null)
    return (features['ledger'] as Ledger | null)?.documents.has(nameOfDocument(pure, entry!)) === true;
  const log = (features['governance'] as Scopes | null)?.scopes.get(CLUSTER);
  return log?.archive.chain.id === nameOf(pure, 'charter', charter);
}

/** Asks a member or an applicant for its boot number, which a charter names for each validator. Throws ClusterError. */
export async function fetchBootNumber({ board, live }: BoardReplica, validator: Peer): Promise<number> {
  if (validator === live.driver.node.self) return live.bootNumber;
  const card = board.cards.get(validator);
  if (card === undefined) throw new ClusterError('a validator must be a member or an applicant');
  const id = live.ids.idOf(validator);
  const agent = new PeerAgent(
    live.identity,
    id,
    false,
    hasAddress(card) ? undefined : () => live.transport.tunnelTo(id),
  );
  try {
    const url = new URL('/v1/node', hasAddress(card) ? card.address : 'https://outbound.invalid');
    const response = await sendRequest(url, { agent, signal: AbortSignal.timeout(CALL_MS) });
    const { bootNumber } = fieldsOf(
      parseJson(await readReply(response, MAX_DESCRIPTION_BYTES), 'its answer'),
      'its answer',
    );
    if (Number.isSafeInteger(bootNumber)) return bootNumber as number;
    throw new Error(`HTTP ${response.statusCode}`);
  } catch (error) {
    throw new ClusterError(
      `the validator ${card.name} does not answer (${(error as Error).message}); start it, or choose other nodes with --validator`,
    );
  } finally {
    agent.destroy();
  }
}
