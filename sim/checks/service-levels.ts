import { Distribution } from '../base/distribution.ts';
import { phaseAt } from '../base/phases.ts';
import type { ResolvedLevel } from '../scenario/expect/resolved-expectations.ts';
import { describeLowLevel, nameOfLevel } from '../base/success-rates.ts';
import { isInScope, Outcomes } from '../people/users/request-totals.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';

/** Returns the success rate of completed requests, in ppm. An answer that was cut short is no success. */
export function successRatePpm({ ended, cut, latencyUs }: Outcomes): number {
  return ended === 0 ? 0 : Math.floor(((latencyUs.count - cut) * 1_000_000) / ended);
}

function outcomesOf({ users }: World, level: ResolvedLevel): Outcomes {
  const phased = users.totals.of(level);
  return level.phase === 'always' ? Outcomes.sum(Object.values(phased)) : phased[level.phase];
}

function openRequestsOf(world: World, level: ResolvedLevel): UserRequest[] {
  return world.users
    .openRequests()
    .filter(
      (one) => isInScope(world, level, one) && ['always', phaseAt(world, one.askedUs)].includes(level.phase),
    );
}

/** Returns the p95 latency of the answers, and of the open requests that have already waited longer than the limit. */
function p95Of(world: World, level: ResolvedLevel, { latencyUs }: Outcomes): number | null {
  const timesUs = new Distribution();
  timesUs.merge(latencyUs);
  for (const { askedUs, isCancelled } of openRequestsOf(world, level))
    if (!isCancelled && world.nowUs - askedUs > (level.p95Us ?? Infinity)) timesUs.add(world.nowUs - askedUs);
  return timesUs.quantile(0.95);
}

/** Returns the reason why a service level could not be checked, if there is one. */
export function findServiceLevelGaps(world: World, level: ResolvedLevel): string[] {
  const { ended, latencyUs } = outcomesOf(world, level);
  if (ended === 0 && openRequestsOf(world, level).length === 0)
    return [`no request was sent (${nameOfLevel(level)})`];
  if (level.p95Us === null || latencyUs.count > 0) return [];
  return [`p95 cannot be checked, because no request succeeded (${nameOfLevel(level)})`];
}

export function findServiceLevelMisses(world: World, level: ResolvedLevel): string[] {
  const { okAtLeastPpm, p95Us } = level;
  const outcomes = outcomesOf(world, level);
  const where = nameOfLevel(level);
  const misses: string[] = [];
  const share = successRatePpm(outcomes);
  if (okAtLeastPpm !== null && outcomes.ended > 0 && share < okAtLeastPpm)
    misses.push(describeLowLevel(share, level));
  const p95 = p95Of(world, level, outcomes);
  if (p95Us !== null && p95 !== null && p95 > p95Us)
    misses.push(`service level (${where}): p95 latency was ${p95} µs, expected at most ${p95Us} µs`);
  return misses;
}
