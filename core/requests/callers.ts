/**
 * The called side of a pause (R5.3-5): compute nodes and bridges track whether their callers are alive, and answer their
 * inquiries. Work ends once its caller has been silent for `pauseLimitUs`, or soon after the caller refuses a connection.
 * A restarted caller cancels the work itself, when it gets the next keep-alive.
 */
import { findCachedOutcome } from '../base/duplicate-cache.ts';
import { refusal, replyOutcome } from '../base/request-outcome.ts';
import { reply } from '../base/send.ts';
import { isSameJob, type Job } from '../inference/jobs.ts';
import type { Envelope } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { ANSWER, WORKING } from '../schema/kinds.ts';
import { NOT_READY } from '../schema/outcomes.ts';
import { pauseLimitUs } from '../schema/request-spec.ts';
import { because } from '../wording/reason.ts';
import { findCrossingOfSender } from './cancellation.ts';
import type { Node, Step } from './node.ts';
import type { Search } from './search-state.ts';
import { isOfOneCluster } from './search.ts';

export function onWaiting({ node, now }: Step, caller: Peer): void {
  const lostAtUs = now.monoUs + pauseLimitUs(node.config.parameters);
  for (const work of listWorkFor(node, caller)) work.callerLostAtUs = lostAtUs;
}

/** The work lasts for one more timeout, so that another bridge of the caller's cluster can take it over. */
export function onCallerUnreachable({ node, now }: Step, caller: Peer): void {
  const lostAtUs = now.monoUs + node.config.parameters.silenceUs;
  for (const work of listWorkFor(node, caller)) work.callerLostAtUs = Math.min(work.callerLostAtUs, lostAtUs);
}

function listWorkFor({ compute, bridge }: Node, caller: Peer): (Job | Search)[] {
  const crossings =
    bridge === null ? [] : [...bridge.outward.searches.entries(), ...bridge.inward.searches.entries()];
  return [...(compute?.jobs ?? []), ...crossings].filter(({ asker }) => asker === caller);
}

/** Replies with a keep-alive if the attempt is still open, with its answer if that is cached, and otherwise with a refusal. */
export function onInquiry(step: Step, envelope: Envelope): void {
  const { node, now } = step;
  const { compute, bridge } = node;
  const hasJob = compute?.jobs.some((job) => isSameJob(job, envelope)) === true;
  const { from, origin, originBoot, n } = envelope;
  const wasTakenOver = bridge?.inward.searches.get(origin, originBoot, n)?.formerCaller?.asker === from;
  if (hasJob || wasTakenOver || findCrossingOfSender(node, envelope) !== null)
    return reply(step, envelope, WORKING, { by: node.self, ahead: 0 });
  for (const role of [compute, bridge]) {
    const known = role === null ? undefined : findCachedOutcome(role.answered, now, envelope);
    if (known?.askers.some((asker) => asker === from || isOfOneCluster(node, asker, from)) === true)
      return reply(step, envelope, ANSWER, known.answer!);
  }
  replyOutcome(step, envelope, refusal(NOT_READY, because('request-unknown'), []));
}
