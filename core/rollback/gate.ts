/** The requests that a node refuses while it is marked or its cluster is closed (R6.1-14). */
import { reply } from '../base/send.ts';
import { countsKeyTokens, KEY_SUBMIT } from '../economy/api-keys/api-keys.ts';
import { POD_ERASE } from '../economy/erasure/erasure.ts';
import { LEDGER_SUBMIT, LEDGER_SUBMITTED } from '../economy/ledger.ts';
import type { LedgerDocument } from '../economy/ledger/documents.ts';
import { nameOfDocument } from '../economy/ledger/names.ts';
import type { Remittance } from '../economy/ledger/settlement-documents.ts';
import { REMITTANCE } from '../economy/settlement/remittances.ts';
import type { Node, Step } from '../feature/node.ts';
import type { GovernanceDocument } from '../governance/documents/documents.ts';
import { GOVERNANCE_SUBMIT, GOVERNANCE_SUBMITTED } from '../governance/governance.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { SECOND_US } from '../kernel/time.ts';
import { sessionWith } from '../peering/sessions.ts';
import { isDemotion } from '../rulings/ruling.ts';
import { RULE } from '../rulings/rulings.ts';
import * as kinds from '../schema/kinds.ts';
import { NOT_READY } from '../schema/outcomes.ts';
import { because, type Reason } from '../wording/reason.ts';
import { needsFreshSignature } from './entries.ts';
import { rollbackStatusOf } from './state.ts';

/** Returns why the node refuses requests, or null if it does not. */
export function findClosure(node: Node): Reason | null {
  if (node.config.isClosed !== true) return null;
  return because(node.features.rollback!.mark === null ? 'cluster-closed' : 'restore-incomplete');
}

/**
 * Returns true if owners may read and revoke although the cluster is closed. An operator has then brought the locks that it
 * knows. Another may still bring one, so deletions and policies, which cannot be undone, wait for the opening.
 */
export function servesOwners(node: Node): boolean {
  const { state, resubmitted } = rollbackStatusOf(node)!;
  return state === 'closed' && resubmitted.some((one) => node.config.genesis.operators.includes(one));
}

/** Returns true for a document that proves or settles a decision, and so may be resubmitted. */
export function isOfLog({ charter, decision, resolution }: GovernanceDocument): boolean {
  return (charter ?? decision ?? resolution) !== null;
}

/** Refuses a message, and returns true, if a rollback forbids it. A batch of documents is refused as a whole. */
export function rejectsAfterRollback(step: Step, envelope: Envelope, isOfUsers: boolean): boolean {
  const { node } = step;
  const closure = findClosure(node);
  const { kind, body } = envelope;
  if (kind === LEDGER_SUBMIT) {
    const error = body.documents.map((one) => findNewEntryError(node, one)).find(Boolean);
    if (error) reply(step, envelope, LEDGER_SUBMITTED, { faults: body.documents.map(() => error) });
    return Boolean(error);
  }
  if (closure === null) return false;
  if (kind === GOVERNANCE_SUBMIT) {
    if (body.documents.every(isOfLog)) return false;
    reply(step, envelope, GOVERNANCE_SUBMITTED, { faults: body.documents.map(() => closure) });
    return true;
  }
  if (!(isOfUsers ? isRefusedUse(node, envelope) : isOperatorsOrder(node, envelope))) return false;
  const refusal = { code: NOT_READY, retryAfterUs: SECOND_US, detail: closure, rejected: [] };
  reply(step, envelope, kinds.REFUSED, refusal);
  return true;
}

function findNewEntryError(node: Node, document: LedgerDocument): Reason | null {
  if (document.kind === 'lock') return null;
  if (node.features.ledger?.documents.has(nameOfDocument(node.pure, document)) === true) return null;
  return findClosure(node) ?? (needsFreshSignature(node, document) ? because('needs-fresh-signature') : null);
}

function isOperatorsOrder(node: Node, { kind, from, body }: Envelope): boolean {
  if (kind === POD_ERASE) return true;
  // Like a lock, a demotion takes rights away. A revocation also silences a stolen host that keeps closing the cluster.
  if (kind === RULE && isDemotion(body.ruling)) return false;
  if (kind === REMITTANCE && isResubmitted(node, body)) return false;
  // Members and peered bridges pass on documents of these kinds that another node has accepted.
  const isSigned = kind === RULE || kind === REMITTANCE || kind === kinds.MODEL_NEWS;
  const isFromPartner = node.bridge !== null && sessionWith(node.bridge.sessions, from) !== null;
  return isSigned && !isFromPartner && (node.membership?.table.find(from) ?? -1) < 0;
}

/** Returns true for a payment from before the rollback, whose signer has already brought the decisions that it knows. */
function isResubmitted(node: Node, { operator, payment }: Remittance): boolean {
  const { wallUs, resubmitted } = rollbackStatusOf(node)!;
  return resubmitted.includes(operator) && (payment?.enteredWallUs ?? Infinity) <= wallUs;
}

function isRefusedUse(node: Node, envelope: Envelope): boolean {
  const { kind, from, origin, body } = envelope;
  // A gateway may not have heard of the rollback yet, so a pod host refuses other readers itself.
  if (kind === kinds.POD_READ && body.owner !== origin && node.pods !== null) return true;
  if (from !== origin || node.gateway === null || countsKeyTokens(kind)) return false;
  return !servesOwners(node) || !readsOrRevokes(envelope);
}

function readsOrRevokes({ kind, origin, body }: Envelope): boolean {
  switch (kind) {
    case kinds.POD_READ:
      return body.owner === origin;
    case KEY_SUBMIT:
      return body.revocation !== null;
    case kinds.POD_CONSENT:
    case kinds.AGENTS:
    case kinds.AGENT_STOP:
      return true;
    default:
      return false;
  }
}
