/** Decides how long a run with `keepsRequests: false` still needs its finished requests. */
import type { ResolvedFault } from '../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';

export const RELEASE_PERIOD_US = 60_000_000;

/** These faults can delay a message for as long as they last. */
const HOLDING: readonly ResolvedFault['kind'][] = ['hold', 'pause', 'stalledDisk'];

/** Returns true if the scenario's checks or reports may refer to a request of any age. */
export function needsHistory({ clusters, pods, malice: adversaries = [], calm }: ResolvedScenario): boolean {
  const hasBilling = clusters.some(({ economy }) => economy !== undefined);
  return hasBilling || pods !== undefined || adversaries.length > 0 || calm !== undefined;
}

/** Returns true if an extension may read `run.requests`. */
export function needsRequestList({ metrics, invariants }: ResolvedScenario): boolean {
  return metrics !== undefined || invariants !== undefined;
}

/** Requests that ended by the returned time have left the nodes' duplicate caches, and no fault holds their messages. */
export function releasableUntilUs({ scenario, faults, nowUs }: World): number {
  const keptUs = scenario.parameters.rememberUs + RELEASE_PERIOD_US;
  let untilUs = nowUs;
  for (const { fault, fired, isActing, beganUs, endedUs } of faults.counts)
    if (fired > 0 && HOLDING.includes(fault.kind) && (isActing || endedUs > nowUs - keptUs))
      untilUs = Math.min(untilUs, beganUs);
  return untilUs - keptUs;
}
