import { refusal, type Outcome } from '../base/request-outcome.ts';
import { reply } from '../base/send.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { NOBODY } from '../kernel/peers.ts';
import { CANCEL, type Cancel } from '../schema/kinds.ts';
import { CANCELLED, NOT_READY } from '../schema/outcomes.ts';
import { pauseLimitUs } from '../schema/request-spec.ts';
import type { Node, Step } from './node.ts';
import { sendToAwaitedPeer, type Search, type Searcher } from './search-state.ts';
import { because } from '../wording/reason.ts';

/**
 * Cancellation at gateways and bridges (R5.3-6).
 *
 * A user's CANCEL follows the request to the compute node, and the partial answer comes back as usual. Each hop repeats the CANCEL
 * whenever the next hop shows that it is still working, which covers loss and reordering.
 *
 * A node that has stopped waiting sends a CANCEL with `isAbandoned` instead. The work is then discarded, so that no partial answer
 * is cached and later given to a retry that did not cancel.
 */

const ABANDONED: Cancel = { isAbandoned: true };

/** Returns the search that the sender of a CANCEL, RESEND or INQUIRE opened here, or null. */
export function findSearchOfSender({ searches }: Searcher, envelope: Envelope): Search | null {
  const search = searches.get(envelope.origin, envelope.originBoot, envelope.n);
  const isOwn = search?.asker === envelope.from && search.askerAttempt === envelope.attempt;
  return isOwn && search.plan === null ? search : null;
}

/** Like `findSearchOfSender`, among a bridge's searches in both directions. */
export function findCrossingOfSender({ bridge }: Node, envelope: Envelope): Search | null {
  if (bridge === null) return null;
  return findSearchOfSender(bridge.outward, envelope) ?? findSearchOfSender(bridge.inward, envelope);
}

/** Cancels a search. Returns its outcome if no other node is working on it. */
export function cancelSearch(step: Step, search: Search): Outcome | null {
  if (search.held !== null) return null;
  search.isCancelled = true;
  if (search.asked === NOBODY || search.isFinding) return cancelled(search.rejected);
  repeatCancel(step, search);
  return null;
}

export function repeatCancel(step: Step, search: Search): void {
  if (search.isCancelled === true) sendToAwaitedPeer(step, search, CANCEL, {});
}

export function cancelled(rejected: Search['rejected']): Outcome {
  return refusal(CANCELLED, because('cancelled'), rejected);
}

/**
 * Returns the outcome of a search whose caller has stopped waiting. It is retryable, in case the caller is waiting again
 * when it arrives.
 *
 * A search that the caller had taken over returns to its former caller instead. The takeover may have been a retry that
 * was delayed by a pause, and the former caller may be relaying the stream.
 */
export function abandonSearch({ node, now }: Step, search: Search): Outcome | null {
  const { formerCaller } = search;
  if (formerCaller === null) return refusal(NOT_READY, because('request-abandoned'), search.rejected);
  search.asker = formerCaller.asker;
  search.askerAttempt = formerCaller.attempt;
  search.formerCaller = null;
  search.callerLostAtUs = now.monoUs + pauseLimitUs(node.config.parameters);
  return null;
}

/** Tells the peer that a search is waiting for, if there is one, to discard the work. */
export function abandonAttempt(step: Step, search: Search): void {
  if (search.asked === NOBODY || search.isFinding || search.plan !== null) return;
  sendToAwaitedPeer(step, search, CANCEL, ABANDONED);
}

/** Tells the sender of a WORKING or PIECE to discard its work, when no search awaits it, e.g. after a retry elsewhere. */
export function abandonSender(step: Step, envelope: Envelope): void {
  reply(step, envelope, CANCEL, ABANDONED);
}
