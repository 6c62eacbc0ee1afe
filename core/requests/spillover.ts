import type { Candidate } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { UNKNOWN_SERVICE_US, type Decision } from './decide.ts';
import { STAGE_FEDERATION, STAGE_LOCAL, REJECTED_NOT_SOONER } from '../schema/outcomes.ts';
import { SCOPE_ALL, SCOPE_INWARD, reject, type Search, type Searcher } from './search-state.ts';

/**
 * When a request leaves home (R5.3-1). It need not wait for long while a neighbour has room: whoever expects a longer wait than
 * `leaveAfterUs` everywhere at home asks other clusters first, and says how long it is. Who has it no sooner refuses, and it is served at home.
 */

/** Who is to be asked of those that can, or null: nobody can, or others are to be asked first. */
export function chooseOrLeave(
  node: Node,
  searcher: Searcher,
  search: Search,
  { chosen, eligible }: Decision,
): Candidate | null {
  if (chosen === null) return null;
  const isGuest = search.scope === SCOPE_INWARD && search.waitUs > 0;
  // What is done with data of pods stays in their cluster.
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

/** How long it takes until a slot is free for one request more: not at all while one is. */
function waitUs({ inFlight }: Searcher, { peer, load }: Candidate): number {
  const jobs = Math.max(inFlight.get(peer) ?? 0, load.running + load.queued);
  const slots = Math.max(1, load.slots);
  return Math.ceil((Math.max(0, jobs - slots + 1) * (load.serviceUs || UNKNOWN_SERVICE_US)) / slots);
}

/** Whether others are asked only since they may have it sooner. */
export function isAway({ scope, stage, waitUs }: Search): boolean {
  return scope === SCOPE_ALL && stage === STAGE_FEDERATION && waitUs > 0;
}

/** Nobody elsewhere has it sooner: home it is, however long that takes. False if it was not away for that reason. */
export function comeHome(search: Search): boolean {
  if (!isAway(search)) return false;
  search.waitUs = 0;
  search.hasLeft = true;
  search.stage = STAGE_LOCAL;
  return true;
}
