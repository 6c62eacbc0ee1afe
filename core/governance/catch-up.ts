/**
 * Reading the decision log in pages. Gossip reaches only members, so this is how a node outside learns who may admit it.
 *
 * A readmitted node depends on it. Members reject its certificate if a decision that it missed has voided it, and it
 * rejects their renewal for the same reason. It cannot notice this, because members still acknowledge its probes. So:
 *
 * 1. A member that rejects a node which its board admits offers that node the log (`offerLog`).
 * 2. The node fetches the log, finds its certificate void, and polls for the renewal (board/sync-plan.ts).
 * 3. The renewal replaces the void certificate, even if that would have lasted longer (`renewOwn`).
 *
 * Safety: an offer is only a hint. The node verifies each entry against the one before, whoever sent it, and members add
 * the node only once its certificate passes `admit`. The signers at each date remain a function of the log alone.
 * A removed node is not among a board's admissions, and gets no offer.
 */
import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { integer, trailingField, list, optional, record, shared, type Of } from '../kernel/shape.ts';
import { kindOf } from '../schema/kinds.ts';
import { isRemoved } from '../trust/genesis.ts';
import { documentId, documentShape } from './documents/documents.ts';
import { clusterArchiveOf, type GovernanceStep } from './state.ts';

export const GOVERNANCE_QUERY = kindOf('DISCOVER', 6);
export const GOVERNANCE_PAGE = kindOf('RESPONSE', 15);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [GOVERNANCE_QUERY]: GovernanceQuery;
    [GOVERNANCE_PAGE]: Page;
  }
}

/** Documents per page. Kept small because anyone may ask, and the reply is larger than the request. */
export const MAX_PAGE = 8;
export const queryShape = record({
  /** Offset into the list that `documentsIn` returns. */
  from: integer,
  /** Hash of the log's charter, or null for the cluster's log. */
  chain: trailingField(documentId),
});
export type GovernanceQuery = Readonly<Of<typeof queryShape>>;
export const pageShape = record({
  documents: list(shared(documentShape), MAX_PAGE),
  next: optional(integer),
});
export type Page = Readonly<Of<typeof pageShape>>;

/** Returns the length of the cluster's log on this node, including the charter. */
export function clusterLogLength({ node }: GovernanceStep): number {
  return clusterArchiveOf(node)?.chain.names.length ?? 0;
}

/** Asks a member for the cluster's log from the first missing entry. */
export function requestLog(step: GovernanceStep, member: Peer): void {
  step.send(GOVERNANCE_QUERY, member, { from: clusterLogLength(step), chain: null });
}

/** Sends the length of the log to a node whose certificate was rejected, if the board admits that node. */
export function offerLog(step: GovernanceStep, to: Peer): void {
  const { admitted = [], genesis } = step.node.config;
  const isListed = admitted.some(
    ({ subject, untilWallUs }) => subject === to && untilWallUs > step.now.wallUs,
  );
  const length = clusterLogLength(step);
  if (mark('log-offered', isListed && length > 0 && !isRemoved(genesis, to)))
    step.send(GOVERNANCE_PAGE, to, { documents: [], next: length });
}

/** An offer is an empty page whose `next` is the length of the log. No reply to a query has that form. */
export function isLogOffer({ documents, next }: Page): boolean {
  return documents.length === 0 && next !== null;
}
