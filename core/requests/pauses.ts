/**
 * Waiting for a peer that may only have paused (R5.3-5).
 *
 * A search fails over after `silenceUs` without a message, but remembers the attempt if the peer had acknowledged it. If no
 * other node takes the request, the search returns to that attempt. A stream that has begun cannot fail over, so it keeps
 * its attempt. In both cases the search waits for up to `pauseLimitUs`, and sends an INQUIRE after each timeout. The reply
 * recovers a lost answer, and reveals a peer that has restarted.
 *
 * A bridge cannot know whether its caller has other candidates. So while it waits, it sends STALLED, which the caller
 * treats like a timeout.
 */
import type { Envelope } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { INQUIRE, STALLED } from '../schema/kinds.ts';
import { STAGE_FEDERATION } from '../schema/outcomes.ts';
import type { Step } from './node.ts';
import {
  awaitPeer,
  hasStreamed,
  releasePeer,
  SCOPE_ALL,
  sendToAwaitedPeer,
  setTimeoutAt,
  type Search,
  type Searcher,
} from './search-state.ts';

/** Returns true if the awaited peer has acknowledged the request, and has not been silent for longer than a pause. */
export function mayHavePaused(search: Search, now: Now): boolean {
  return search.plan === null && now.monoUs < search.peerLostAtUs;
}

/** Returns true if no other node can take over the current attempt. */
export function isLastResort(search: Search): boolean {
  return hasStreamed(search) || (search.paused?.attempt === search.attempt && search.isCancelled !== true);
}

/** Asks the silent peer whether it still has the request, and waits for another timeout. */
export function inquire(step: Step, searcher: Searcher, search: Search): void {
  const { node, now } = step;
  sendToAwaitedPeer(step, search, INQUIRE, {});
  reportStall(step, search);
  const timeoutAtUs = now.monoUs + node.config.parameters.silenceUs;
  setTimeoutAt(searcher, search, Math.min(timeoutAtUs, search.peerLostAtUs));
}

export function reportStall({ node, out }: Step, search: Search): void {
  const { scope, asker, origin, originBoot, n, askerAttempt } = search;
  if (scope !== SCOPE_ALL) out.send(STALLED, node.self, asker, origin, originBoot, n, askerAttempt, {});
}

/** Stops waiting for the current attempt, and remembers it if its peer may only have paused. */
export function suspendAttempt(searcher: Searcher, search: Search, now: Now): void {
  const { asked: peer, attempt, stage, peerLostAtUs, price } = search;
  releasePeer(searcher, search);
  if (mayHavePaused(search, now)) search.paused = { peer, attempt, stage, peerLostAtUs, price };
}

/** Returns to the suspended attempt, because no other node has taken the request. Returns false if there is none. */
export function fallBack(step: Step, searcher: Searcher, search: Search): boolean {
  if (search.paused === null || step.now.monoUs >= search.paused.peerLostAtUs) return false;
  resumeAttempt(step, searcher, search);
  inquire(step, searcher, search);
  return true;
}

/** Makes the suspended attempt the current one. */
export function resumeAttempt({ node, now }: Step, searcher: Searcher, search: Search): void {
  const { peer, attempt, stage, peerLostAtUs, price } = search.paused!;
  releasePeer(searcher, search);
  awaitPeer(searcher, search, now, peer, node.config.parameters.silenceUs);
  search.attempt = attempt;
  search.stage = stage;
  search.price = price;
  search.askedUs = 0;
  search.peerLostAtUs = peerLostAtUs;
}

/** Lets a compute node that timed out be asked as a bridge after all, because its refusal shows that it is alive. */
export function forgiveTimeout(search: Search, { from, attempt }: Envelope): void {
  if (search.paused?.attempt === attempt && search.paused.stage !== STAGE_FEDERATION)
    search.crossed = search.crossed.filter((peer) => peer !== from);
}

/** Forgets a suspended attempt, because the current one has taken over. Its peer's next message then gets a CANCEL. */
export function dropSuspended(search: Search): void {
  if (search.paused?.attempt !== search.attempt) search.paused = null;
}

/** Returns the search that has suspended the attempt to which this reply belongs, or null. */
export function findSuspendedSearch({ searches }: Searcher, envelope: Envelope): Search | null {
  const search = searches.get(envelope.origin, envelope.originBoot, envelope.n);
  return search?.paused?.peer === envelope.from && search.paused.attempt === envelope.attempt ? search : null;
}

/** Times out all searches that wait for a peer immediately, because the connection to it was refused. */
export function onPeerUnreachable(searcher: Searcher, now: Now, peer: Peer): void {
  for (const search of searcher.searches.entries()) {
    if (search.paused?.peer === peer) search.paused = null;
    if (search.asked !== peer) continue;
    search.peerLostAtUs = 0;
    setTimeoutAt(searcher, search, now.monoUs);
  }
}
