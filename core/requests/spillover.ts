import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Candidate } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import type { Decision } from './decide.ts';
import { clearlySoonerUs, type Estimate } from './estimates.ts';
import { ANY_CLUSTER, findLastTurn, remoteAnswerUs } from './history.ts';
import type { RoutingPure } from './router.ts';
import { STAGE_FEDERATION, STAGE_LOCAL, REJECTED_NOT_SOONER } from '../schema/outcomes.ts';
import { DEFAULT_PARAMETERS } from '../schema/parameters.ts';
import { SCOPE_ALL, SCOPE_INWARD, reject, type Search, type Searcher } from './search-state.ts';

/**
 * The preference for nearby nodes, and spillover to peered clusters (R3-6).
 *
 * A request's delay is its expected completion time minus that on an idle, fast node. If the delay exceeds
 * `leaveAfterUs` on every local node, the gateway first offers the request to other clusters, with a completion time to
 * beat. They refuse unless they expect to beat it, and the request then runs locally.
 */

/** Nodes do not report their service time when idle. A batch of this many jobs is assumed to double it. */
const DOUBLING_BATCH = 32;
/** By default, a request is offered to other clusters only if its delay is more than this share of its completion time. */
const LEAST_GAIN = 0.25;

/** Returns the node to ask, or null if none is eligible or the spillover rules exclude them all. */
export function chooseOrSpill(
  node: Node,
  { history }: Searcher,
  search: Search,
  { monoUs }: Now,
  { chosen, eligible }: Decision,
): Candidate | null {
  if (chosen === null) return null;
  const { leaveAfterUs } = node.config.parameters;
  const { want, scope } = search;
  const drawn = eligible.find(({ candidate }) => candidate === chosen)!;
  const soonest = eligible.reduce((best, one) => (one.completionUs < best.completionUs ? one : best), drawn);
  const idleUs = idleServiceUs(eligible);
  if (awaitsClusterChoice(node, search)) {
    search.waitUs = toFieldUs(soonest.waitUs);
    search.withinUs = toFieldUs(soonest.completionUs);
    return null;
  }

  const hasPolicy = (node.pure as RoutingPure).nodeRouter !== undefined;
  // An extension's choice stands, unless the scenario sets its own limit on the delay.
  const mayOverride = !hasPolicy || leaveAfterUs !== DEFAULT_PARAMETERS.leaveAfterUs;
  let best = mayOverride && delayUs(drawn, idleUs) > leaveAfterUs ? soonest : drawn;
  if (!hasPolicy) {
    const turn = findLastTurn(history, want, monoUs);
    const own = findUnlessSlower(eligible, node.self, 0, best);
    best = (turn && findUnlessSlower(eligible, turn.peer, turn.savedPpm, best)) ?? own ?? best;
  }
  if (scope === SCOPE_INWARD) {
    if (beatsOffer(best, search)) return best.candidate;
    if (beatsOffer(soonest, search)) return soonest.candidate;
    const { cluster } = node.config.manifest;
    reject(search, [{ peer: soonest.candidate.peer, cluster, reason: REJECTED_NOT_SOONER }]);
    return null;
  }
  if (!mayLeave(search)) return best.candidate;

  // An unmeasured node's service time is a guess. If a fast peer always beat it, the node would never be measured.
  const isUnmeasured = eligible.every(({ candidate }) => candidate.load.serviceUs === 0);
  const remoteUs = remoteAnswerUs(history, ANY_CLUSTER, want.model, monoUs) || Infinity;
  const leastDelayUs = delayUs(soonest, isUnmeasured ? idleUs : Math.min(idleUs, remoteUs));
  // A refused offer delays the request, and estimates vary with the lengths that each node happened to see.
  const leastGainUs =
    leaveAfterUs === DEFAULT_PARAMETERS.leaveAfterUs ? LEAST_GAIN * soonest.completionUs : 0;
  if (leastDelayUs <= Math.max(leaveAfterUs, leastGainUs)) return best.candidate;

  search.waitUs = toFieldUs(leastDelayUs);
  search.withinUs = toFieldUs(clearlySoonerUs(Math.min(best.completionUs, soonest.completionUs)));
  return null;
}

/** A gateway offers a request to other clusters at most once, and never if it uses pod data. */
function mayLeave({ scope, hasLeft, want, bridges }: Search): boolean {
  return scope === SCOPE_ALL && !hasLeft && want.pods.length === 0 && bridges.length > 0;
}

/** Only bridges know the other clusters. If a policy chooses the cluster, a gateway offers every request to a bridge. */
export function awaitsClusterChoice(node: Node, search: Search): boolean {
  return (node.pure as RoutingPure).clusterRouter !== undefined && mayLeave(search);
}

/** Returns the estimate of a preferred node, less the work that it saves, unless `rival` is clearly sooner. */
function findUnlessSlower(
  eligible: readonly Estimate[],
  peer: Peer,
  savedPpm: number,
  rival: Estimate,
): Estimate | null {
  const preferred = eligible.find(({ candidate }) => candidate.peer === peer);
  if (preferred === undefined) return null;
  const completionUs = preferred.completionUs - (preferred.serviceUs * savedPpm) / 1_000_000;
  return rival.completionUs < clearlySoonerUs(completionUs) ? null : { ...preferred, completionUs };
}

function idleServiceUs(eligible: readonly Estimate[]): number {
  let leastUs = Infinity;
  for (const { candidate, serviceUs } of eligible) {
    const batch = Math.max(0, Math.min(candidate.load.running, candidate.load.slots - 1));
    leastUs = Math.min(leastUs, serviceUs / (1 + batch / DOUBLING_BATCH));
  }
  return leastUs;
}

function delayUs({ waitUs, serviceUs }: Estimate, idleUs: number): number {
  return waitUs + (serviceUs - idleUs);
}

/** Returns true if a node meets the condition of another cluster's request, or if there is none. */
function beatsOffer(estimate: Estimate, { waitUs, withinUs }: Search): boolean {
  return waitUs === 0 || (withinUs > 0 ? estimate.completionUs < withinUs : estimate.waitUs < waitUs);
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
