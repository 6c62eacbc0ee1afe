import { NOBODY, type Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { name } from '../schema/manifest.ts';
import {
  answerShape,
  candidateShape,
  MAX_BRIDGES,
  MAX_CANDIDATES,
  MAX_KEPT_PIECES,
  MAX_REJECTED,
  pieceBody,
  rejectedCandidateShape,
  type RejectedCandidate,
} from '../schema/kinds.ts';
import type { Outbox } from '../kernel/envelope.ts';
import { RequestTable } from '../kernel/request-table.ts';
import {
  added,
  flag,
  integer,
  list,
  optional,
  own,
  peer,
  record,
  shared,
  table,
  upTo,
  type Of,
} from '../kernel/shape.ts';
import { planShape } from '../schema/agent-plan.ts';
import { targetsShape } from './breaker.ts';
import { STAGES } from '../schema/outcomes.ts';
import { createIndexCache, indexCacheShape } from './index-cache.ts';
import { priorityShape } from '../schema/priority.ts';
import { requestSpecShape } from '../schema/request-spec.ts';

/** How far a search may go: a gateway's through all stages of §5.3, a bridge's out of its cluster, or into it. */
export const SCOPE_ALL = 0;
export const SCOPE_OUTWARD = 1;
export const SCOPE_INWARD = 2;
/** A gateway's for somebody of its own cluster to take on an agent. */
export const SCOPE_AGENT = 3;

/** The state of a stream, from the first piece that reaches this node. */
const streamShape = record({
  /** The run that the pieces belong to. */
  run: integer,
  /** When the stream must end. It is null until a piece has been forwarded to the asker. */
  untilUs: optional(integer),
  /** At a gateway: the index of the next piece for the user, the pieces that arrived early, and when a RESEND is allowed again. */
  next: integer,
  early: list(shared(pieceBody), MAX_KEPT_PIECES),
  resendUs: integer,
});
export type Stream = Of<typeof streamShape>;

/** A request that this node has been asked to get answered, while it waits. */
export const searchShape = record({
  key: integer,
  origin: peer,
  originBoot: integer,
  n: integer,
  /** Who asked, under which attempt of theirs. */
  asker: peer,
  askerAttempt: integer,
  scope: upTo(SCOPE_AGENT),
  want: shared(requestSpecShape),
  /** The agent that is to be begun, or null. */
  plan: optional(shared(planShape)),
  /** The clusters that the request has come through. */
  path: shared(list(name, 8)),
  deadlineUs: integer,
  stage: upTo(STAGES.length - 1),
  /** Whom the search waits for, or NOBODY; under which attempt; and when it stops waiting. */
  asked: peer,
  attempt: integer,
  silentAtUs: integer,
  /** When it was asked, until it has said for the first time that it holds the request; then 0. */
  askedUs: integer,
  /** The soonest at which one that was full advises to ask again; 0 none has. */
  retryAfterUs: integer,
  /** Whether what it waits for is an index node's list. */
  isFinding: flag,
  indexTries: integer,
  tries: integer,
  /** How long it is expected to wait where its user is, while others are asked whether they have it sooner; else 0. */
  waitUs: integer,
  /** Whether they were asked: once is enough. */
  hasLeft: flag,
  isRetrying: flag,
  tried: list(peer, 64),
  /** Bridges of the own cluster that were asked to take it abroad. One that computes, too, may be asked once for each. */
  crossed: list(peer, 64),
  candidates: optional(shared(list(candidateShape, MAX_CANDIDATES))),
  bridges: shared(list(peer, MAX_BRIDGES)),
  struck: list(rejectedCandidateShape, MAX_REJECTED),
  priority: added(priorityShape),
  /** The answer, while a feature holds it back. */
  held: added(shared(answerShape)),
  stream: added(streamShape),
  /** True once the asker has cancelled. */
  isCancelled: added(flag),
  /** When this node accepted the request, which decides its price (R2-8). Null if the node knew of no tariff in force. */
  acceptedWallUs: added(integer),
});
export type Search = Of<typeof searchShape>;

/** The searches of one role, and what they have under way. */
export const searcherShape = record({
  searches: own(() => new RequestTable(searchShape)),
  /** Requests under way by the node that was asked. */
  inFlight: table(peer, integer),
  /** What it has learnt of those whom it has asked. */
  targets: targetsShape,
  retriesInFlight: integer,
  nextWorkingUs: integer,
  recall: indexCacheShape,
});
export type Searcher = Of<typeof searcherShape>;

export function createSearcher(): Searcher {
  return {
    searches: new RequestTable(searchShape),
    inFlight: new Map(),
    targets: new Map(),
    retriesInFlight: 0,
    nextWorkingUs: NEVER_US,
    recall: createIndexCache(),
  };
}

/**
 * Remembers who was rejected and why; the same verdict on the same peer is kept once. The list goes out in bodies
 * as it stands, so it is replaced and never added to.
 */
export function reject(search: Search, rejected: readonly RejectedCandidate[]): void {
  for (const entry of rejected) {
    const isKnown = search.struck.some(({ peer, reason }) => peer === entry.peer && reason === entry.reason);
    if (!isKnown && search.struck.length < MAX_REJECTED) search.struck = [...search.struck, entry];
  }
}

/** Whether a piece has been forwarded to the asker. From then on the request is not retried (R5.3-5). */
export function hasBegun({ stream }: { readonly stream?: Stream | null }): boolean {
  return (stream?.untilUs ?? null) !== null;
}

/** Sends a message about the request to the peer that the search is waiting for. */
export function sendToAsked(
  node: { readonly self: Peer },
  out: Outbox,
  search: Search,
  kind: number,
  body: unknown,
): void {
  out.send(kind, node.self, search.asked, search.origin, search.originBoot, search.n, search.attempt, body);
}

/** Starts to wait for a peer, for at most `timeoutUs`. */
export function awaitPeer(
  searcher: Searcher,
  search: Search,
  now: Now,
  asked: Peer,
  timeoutUs: number,
): void {
  search.asked = asked;
  search.askedUs = now.monoUs;
  search.silentAtUs = now.monoUs + timeoutUs;
  if (!search.isFinding) searcher.inFlight.set(asked, (searcher.inFlight.get(asked) ?? 0) + 1);
  searcher.searches.deadlines.set(search.key, Math.min(search.silentAtUs, search.deadlineUs));
}

export function prolongWait(searcher: Searcher, search: Search, now: Now, timeoutUs: number): void {
  search.silentAtUs = now.monoUs + timeoutUs;
  searcher.searches.deadlines.set(search.key, Math.min(search.silentAtUs, search.deadlineUs));
}

/** Stops waiting for whoever was asked. */
export function releasePeer(searcher: Searcher, search: Search): void {
  if (search.asked === NOBODY) return;
  if (!search.isFinding) {
    const count = searcher.inFlight.get(search.asked) ?? 0;
    if (count > 1) searcher.inFlight.set(search.asked, count - 1);
    else searcher.inFlight.delete(search.asked);
    if (search.isRetrying) searcher.retriesInFlight--;
    search.isRetrying = false;
  }
  search.isFinding = false;
  search.asked = NOBODY;
}
