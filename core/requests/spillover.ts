import type { Now } from '../kernel/time.ts';
import type { Node } from './node.ts';
import { clearlySoonerUs, type Estimate } from './estimates.ts';
import { ANY_CLUSTER, remoteAnswerUs } from './history.ts';
import type { RoutingPure } from './router.ts';
import { STAGE_FEDERATION, STAGE_LOCAL, REJECTED_NOT_SOONER } from '../schema/outcomes.ts';
import { SCOPE_ALL, SCOPE_INWARD, reject, type Search, type Searcher } from './search-state.ts';

/**
 * The preference for the user's own cluster, and spillover to peered clusters (R3-6).
 *
 * A request's delay is its expected completion time minus that on an idle, fast node. If the delay is long on every
 * local node, the gateway first offers the request to other clusters, with a completion time to beat. They refuse unless
 * they expect to beat it, and the request then runs locally.
 */

/** A refused offer costs a round trip, so a delay must exceed this share of the completion time as well as `leaveAfterUs`. */
const LEAST_GAIN = 0.25;

/** Returns the eligible nodes that may take the request now. There are none if another cluster should get it. */
export function keepOrSpill(
  node: Node,
  { history }: Searcher,
  search: Search,
  { monoUs }: Now,
  eligible: readonly Estimate[],
): readonly Estimate[] {
  if (eligible.length === 0) return eligible;
  const soonest = eligible.reduce((best, one) => (one.completionUs < best.completionUs ? one : best));
  if (search.scope === SCOPE_INWARD) {
    const fastEnough = eligible.filter((one) => beatsOffer(one, search));
    const { cluster } = node.config.manifest;
    if (fastEnough.length === 0)
      reject(search, [{ peer: soonest.candidate.peer, cluster, reason: REJECTED_NOT_SOONER }]);
    return fastEnough;
  }
  if (!mayLeave(search)) return eligible;
  // Only bridges know the other clusters. If a policy chooses the cluster, a gateway offers every request to a bridge.
  if ((node.pure as RoutingPure).clusterRouter !== undefined)
    return offer(search, soonest.waitUs, soonest.completionUs);

  // An unmeasured node's service time is a guess. If a fast peer always beat it, the node would never be measured.
  const isUnmeasured = eligible.every(({ candidate }) => candidate.load.serviceUs === 0);
  const remoteUs = isUnmeasured ? 0 : remoteAnswerUs(history, ANY_CLUSTER, search.want.model, monoUs);
  const leastUs = eligible.reduce((least, { idleUs }) => Math.min(least, idleUs), remoteUs || Infinity);
  const delayUs = soonest.waitUs + soonest.serviceUs - leastUs;
  const limitUs = Math.max(node.config.parameters.leaveAfterUs, LEAST_GAIN * soonest.completionUs);
  return delayUs <= limitUs ? eligible : offer(search, delayUs, clearlySoonerUs(soonest.completionUs));
}

function offer(search: Search, waitUs: number, withinUs: number): readonly Estimate[] {
  search.waitUs = toFieldUs(waitUs);
  search.withinUs = toFieldUs(withinUs);
  return [];
}

/** A gateway offers a request to other clusters at most once, and never if it uses pod data. */
function mayLeave({ scope, hasLeft, want, bridges }: Search): boolean {
  return scope === SCOPE_ALL && !hasLeft && want.pods.length === 0 && bridges.length > 0;
}

/** Returns true if a node meets the condition of another cluster's request, or if there is none. */
function beatsOffer(estimate: Estimate, { waitUs, withinUs }: Search): boolean {
  return waitUs === 0 || estimate.completionUs < withinUs;
}

/** Rounds a time for a message. A faulty node's report can make an estimate arbitrarily large. */
function toFieldUs(us: number): number {
  return Math.min(Math.max(1, Math.ceil(us)), Number.MAX_SAFE_INTEGER);
}

/** Returns true if the search is trying other clusters only because they might be faster. */
export function isSpillingOver({ scope, stage, waitUs }: Search): boolean {
  return scope === SCOPE_ALL && stage === STAGE_FEDERATION && waitUs > 0;
}

/** Returns a spilled-over search to the local cluster, whatever the wait. Returns false if it had not spilled over. */
export function endSpillover(search: Search): boolean {
  if (!isSpillingOver(search)) return false;
  search.waitUs = 0;
  search.withinUs = 0;
  search.hasLeft = true;
  search.stage = STAGE_LOCAL;
  return true;
}
