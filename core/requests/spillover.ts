import type { Candidate } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { UNKNOWN_SERVICE_US, type Decision } from './decide.ts';
import { STAGE_FEDERATION, STAGE_LOCAL, REJECTED_NOT_SOONER } from '../schema/outcomes.ts';
import { SCOPE_ALL, SCOPE_INWARD, reject, type Search, type Searcher } from './search-state.ts';

/**
 * Spillover to peered clusters (R5.3-1).
 *
 * If the expected wait exceeds `leaveAfterUs` on every local node, the gateway first offers the request to other
 * clusters, together with that wait. They refuse unless they can serve it sooner, and the request then runs locally.
 */

/** Returns the node to ask, or null if none is eligible or the spillover rules exclude them all. */
export function chooseOrSpill(
  node: Node,
  searcher: Searcher,
  search: Search,
  { chosen, eligible }: Decision,
): Candidate | null {
  if (chosen === null) return null;
  const isGuest = search.scope === SCOPE_INWARD && search.waitUs > 0;
  // Requests that use pod data never leave their cluster.
  const mayLeave = search.scope === SCOPE_ALL && !search.hasLeft && search.want.pods.length === 0;
  if (!isGuest && !mayLeave) return chosen;
  const mostUs = isGuest ? search.waitUs - 1 : node.config.parameters.leaveAfterUs;
  if (!isGuest) search.waitUs = 0;
  if (waitUs(searcher, chosen) <= mostUs) return chosen;
  const soonest = eligible.reduce((best, one) =>
    waitUs(searcher, one) < waitUs(searcher, best) ? one : best,
  );
  const leastUs = waitUs(searcher, soonest);
  if (leastUs <= mostUs) return soonest;
  if (isGuest)
    reject(search, [
      { peer: soonest.peer, cluster: node.config.manifest.cluster, reason: REJECTED_NOT_SOONER },
    ]);
  else search.waitUs = leastUs;
  return null;
}

/** Estimates the time until a node has a free slot for one more request; 0 if it has one now. */
function waitUs({ inFlight }: Searcher, { peer, load }: Candidate): number {
  const jobs = Math.max(inFlight.get(peer) ?? 0, load.running + load.queued);
  const slots = Math.max(1, load.slots);
  return Math.ceil((Math.max(0, jobs - slots + 1) * (load.serviceUs || UNKNOWN_SERVICE_US)) / slots);
}

/** Returns true if the search is trying other clusters only because they might be faster. */
export function isSpillingOver({ scope, stage, waitUs }: Search): boolean {
  return scope === SCOPE_ALL && stage === STAGE_FEDERATION && waitUs > 0;
}

/** Returns a spilled-over search to the local cluster, whatever the wait. Returns false if it had not spilled over. */
export function endSpillover(search: Search): boolean {
  if (!isSpillingOver(search)) return false;
  search.waitUs = 0;
  search.hasLeft = true;
  search.stage = STAGE_LOCAL;
  return true;
}
