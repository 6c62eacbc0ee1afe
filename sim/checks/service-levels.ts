import { OK } from '../../core/schema/outcomes.ts';
import { phasesOf } from './phases.ts';
import type { ResolvedLevel } from '../scenario/expect/resolved-expectations.ts';
import { formatDuration } from '../../formats/units.ts';
import type { UserRequest } from '../people/users.ts';
import type { World } from '../world/world.ts';
import { quantileOfSorted } from '../../core/kernel/quantile.ts';

export function completedRequests(requests: readonly UserRequest[]): UserRequest[] {
  return requests.filter(({ code }) => code >= 0);
}

/** Returns the success rate of completed requests, in ppm. */
export function successRatePpm(ended: readonly UserRequest[]): number {
  const ok = ended.filter(({ code }) => code === OK).length;
  return ended.length === 0 ? 0 : Math.floor((ok * 1_000_000) / ended.length);
}

export function percent(ppm: number): string {
  return `${(ppm / 10_000).toFixed(2)} %`;
}

/** Returns the requests that a service level covers, filtered by phase, time window and region. */
export function requestsCoveredBy(world: World, level: ResolvedLevel): UserRequest[] {
  const { phase, region } = level;
  const phaseAt = phasesOf(world);
  const { clusters } = world.scenario;
  return world.users.requests.filter(({ askedUs, cluster }) => {
    if (askedUs < (level.fromUs ?? 0) || askedUs >= (level.untilUs ?? Infinity)) return false;
    if (region !== null && !`${clusters[cluster].region}/`.startsWith(`${region}/`)) return false;
    return phase === 'always' || phaseAt(askedUs) === phase;
  });
}

/** Describes a service level's scope, e.g. `during, eu` or `2min to 4min`. */
export function nameOf({ phase, region, fromUs, untilUs }: ResolvedLevel): string {
  const isTimed = fromUs !== undefined || untilUs !== undefined;
  const until = untilUs === undefined ? 'the end' : formatDuration(untilUs);
  const when = isTimed ? `${formatDuration(fromUs ?? 0)} to ${until}` : phase;
  return `${when}${region === null ? '' : `, ${region}`}`;
}

export function findServiceLevelMisses(world: World, level: ResolvedLevel): string[] {
  const { okAtLeastPpm, p95Us } = level;
  const ended = completedRequests(requestsCoveredBy(world, level));
  if (ended.length === 0) return [];
  const where = nameOf(level);
  const misses: string[] = [];
  const share = successRatePpm(ended);
  if (okAtLeastPpm !== null && share < okAtLeastPpm)
    misses.push(
      `service level (${where}): ${percent(share)} succeeded, expected at least ${percent(okAtLeastPpm)}`,
    );
  const times = ended
    .filter(({ code }) => code === OK)
    .map(({ askedUs, endedUs }) => endedUs - askedUs)
    .sort((left, right) => left - right);
  const p95 = quantileOfSorted(times, 0.95);
  if (p95Us !== null && p95 !== null && p95 > p95Us)
    misses.push(`service level (${where}): p95 latency was ${p95} µs, expected at most ${p95Us} µs`);
  return misses;
}
