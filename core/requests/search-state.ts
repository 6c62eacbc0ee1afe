import type { Step } from '../base/node.ts';
import { promptTokensOf } from '../inference/service-times.ts';
import type { BodyFor, Kind } from '../kernel/payload.ts';
import { NOBODY, type Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { name } from '../schema/manifest.ts';
import * as kinds from '../schema/kinds.ts';
import { RequestTable } from '../kernel/request-table.ts';
import {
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
import { createHistory, historyShape } from './history.ts';
import { STAGES } from '../schema/outcomes.ts';
import { createIndexCache, indexCacheShape } from './index-cache.ts';
import { priorityShape } from '../schema/priority.ts';
import { crossingPriceShape, MAX_DETAIL } from '../schema/request-bodies.ts';
import { pauseLimitUs, requestSpecShape } from '../schema/request-spec.ts';
import { reasonShape } from '../wording/reason-shape.ts';

/** The scope of a search. A gateway's covers all stages, and a bridge's goes either out of its cluster or into it. */
export const SCOPE_ALL = 0;
export const SCOPE_OUTWARD = 1;
export const SCOPE_INWARD = 2;
/** A gateway's search for a local host to run an agent. */
export const SCOPE_AGENT = 3;

export const MAX_TRIED = 64;

/** The state of a stream, from the first piece that reaches this node. */
const streamShape = record({
  /** The run that the pieces belong to. */
  run: integer,
  /** The time limit of the stream; null until a piece has been forwarded to the caller. */
  untilUs: optional(integer),
  /** Reordering at a gateway: the next index for the user, the pieces that arrived early, and the earliest next RESEND. */
  next: integer,
  early: list(shared(kinds.pieceBody), kinds.MAX_KEPT_PIECES),
  resendUs: integer,
});
export type Stream = Of<typeof streamShape>;

/** An attempt that has timed out, although its peer may only have paused; see `pauses.ts`. */
const pausedShape = record({
  peer,
  attempt: integer,
  stage: upTo(STAGES.length - 1),
  peerLostAtUs: integer,
  price: optional(shared(crossingPriceShape)),
});

/** The state of an open request while this node looks for a node to serve it. */
export const searchShape = record({
  key: integer,
  origin: peer,
  originBoot: integer,
  n: integer,
  /** The caller and its attempt number. */
  asker: peer,
  askerAttempt: integer,
  /** The bridge from which `asker` has taken the request over; see `abandonSearch`. */
  formerCaller: optional(record({ asker: peer, attempt: integer })),
  /** When a bridge gives the request up, unless its caller sends a keep-alive first. */
  callerLostAtUs: integer,
  scope: upTo(SCOPE_AGENT),
  want: shared(requestSpecShape),
  /** The plan of the agent to start, or null. */
  plan: optional(shared(planShape)),
  /** The clusters that the request has passed through. */
  path: shared(list(name, 8)),
  deadlineUs: integer,
  stage: upTo(STAGES.length - 1),
  /** The peer that the search is waiting for (or NOBODY), the attempt number and the timeout. */
  asked: peer,
  attempt: integer,
  silentAtUs: integer,
  /** When the peer's silence becomes too long for a pause. 0 before its acknowledgement, and once it is known to be down. */
  peerLostAtUs: integer,
  paused: optional(pausedShape),
  /** The highest attempt number so far. */
  attempts: integer,
  /** The send time, for measuring the round trip; 0 after the first acknowledgement. */
  askedUs: integer,
  /** The shortest retry delay that an overloaded peer has recommended, or 0. */
  retryAfterUs: integer,
  isFinding: flag,
  indexTries: integer,
  tries: integer,
  /** True if the last peer declined the request, so that the next attempt is not a retry (R5.3-3). */
  isRedirected: flag,
  /** During spillover, the expected delay in the user's own cluster and the completion time to beat; otherwise 0. */
  waitUs: integer,
  withinUs: integer,
  /** True once spillover has been tried. It is tried only once. */
  hasLeft: flag,
  isRetrying: flag,
  tried: list(peer, MAX_TRIED),
  /** The local bridges already tried. They are separate from `tried`, because one node may be asked once in each role. */
  crossed: list(peer, 64),
  candidates: optional(shared(list(kinds.candidateShape, kinds.MAX_CANDIDATES))),
  /** When the candidates arrived; until then, when the search began. */
  foundUs: integer,
  bridges: shared(list(peer, kinds.MAX_BRIDGES)),
  rejected: list(kinds.rejectedCandidateShape, kinds.MAX_REJECTED),
  /** Why the last node that could not serve the request has refused it, or ''. */
  failure: reasonShape(MAX_DETAIL),
  priority: optional(priorityShape),
  /** At a bridge, the price that the two clusters will record for the answer (R2-9). Null if it is free. */
  price: optional(shared(crossingPriceShape)),
  /** The answer, while a feature holds it back. */
  held: optional(shared(kinds.answerBody)),
  stream: optional(streamShape),
  isCancelled: optional(flag),
  /** When this node accepted the request, which decides its price (R2-8). */
  acceptedWallUs: integer,
});
export type Search = Of<typeof searchShape>;

/** The open searches of one role, and the state that they share. */
export const searcherShape = record({
  searches: own(() => new RequestTable(searchShape)),
  inFlight: table(peer, integer),
  /** The circuit breakers. */
  targets: targetsShape,
  retriesInFlight: integer,
  nextWorkingUs: integer,
  recall: indexCacheShape,
  history: historyShape,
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
    history: createHistory(),
  };
}

/** Records rejected candidates, without duplicates. The list is shared with sent messages, so it is copied on write. */
export function reject(search: Search, rejected: readonly kinds.RejectedCandidate[]): void {
  for (const entry of rejected) {
    const isKnown = search.rejected.some(
      ({ peer, reason }) => peer === entry.peer && reason === entry.reason,
    );
    if (!isKnown && search.rejected.length < kinds.MAX_REJECTED)
      search.rejected = [...search.rejected, entry];
  }
}

/** Returns true once a piece has been forwarded to the caller. The request is then never retried (R5.3-5). */
export function hasStreamed({ stream }: { readonly stream?: Stream | null }): boolean {
  return (stream?.untilUs ?? null) !== null;
}

/** Returns, for each peer, the prompt tokens of the streams that it has been sent and has not begun. */
export function countUnreadTokens({ searches }: Searcher): Map<Peer, number> {
  const tokens = new Map<Peer, number>();
  for (const { want, stream, isFinding, asked } of searches.entries())
    if (stream === null && want.isStreamed === true && !isFinding)
      tokens.set(asked, (tokens.get(asked) ?? 0) + promptTokensOf(want));
  return tokens;
}

/** Sends a message about the request to the peer that the search is waiting for. */
export function sendToAwaitedPeer<K extends Kind>(
  { node, out }: Step,
  search: Search,
  kind: K,
  body: BodyFor<K>,
): void {
  out.send(kind, node.self, search.asked, search.origin, search.originBoot, search.n, search.attempt, body);
}

export function awaitPeer(
  searcher: Searcher,
  search: Search,
  now: Now,
  asked: Peer,
  timeoutUs: number,
): void {
  search.asked = asked;
  search.askedUs = now.monoUs;
  search.peerLostAtUs = 0;
  if (!search.isFinding) searcher.inFlight.set(asked, (searcher.inFlight.get(asked) ?? 0) + 1);
  setTimeoutAt(searcher, search, now.monoUs + timeoutUs);
}

/** Restarts the timeouts, because the awaited peer has shown that it is working. */
export function prolongWait({ node, now }: Step, searcher: Searcher, search: Search): void {
  const { parameters } = node.config;
  search.peerLostAtUs = now.monoUs + pauseLimitUs(parameters);
  setTimeoutAt(searcher, search, now.monoUs + parameters.silenceUs);
}

export function setTimeoutAt(searcher: Searcher, search: Search, atUs: number): void {
  search.silentAtUs = atUs;
  searcher.searches.deadlines.set(search.key, Math.min(search.silentAtUs, search.deadlineUs));
}

/** Stops waiting for the current peer, and updates the in-flight counts. */
export function releasePeer(searcher: Searcher, search: Search): void {
  if (search.asked === NOBODY) return;
  if (!search.isFinding) {
    const count = searcher.inFlight.get(search.asked) ?? 0;
    if (count > 1) searcher.inFlight.set(search.asked, count - 1);
    else searcher.inFlight.delete(search.asked);
    if (search.isRetrying) searcher.retriesInFlight--;
    search.isRetrying = false;
  }
  if (search.paused?.attempt === search.attempt) search.paused = null;
  search.isFinding = false;
  search.asked = NOBODY;
}
