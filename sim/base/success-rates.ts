/** The scope and the wording of expected success rates, which both fidelities check. */
import { formatDuration } from '../../formats/units.ts';
import type { ResolvedLevel } from '../scenario/expect/resolved-expectations.ts';

function percent(ppm: number): string {
  return `${(ppm / 10_000).toFixed(2)} %`;
}

/** Describes a service level's scope, e.g. `during, eu` or `2min to 4min`. */
export function nameOfLevel({ phase, region, fromUs, untilUs }: ResolvedLevel): string {
  const isTimed = fromUs !== undefined || untilUs !== undefined;
  const until = untilUs === undefined ? 'the end' : formatDuration(untilUs);
  const when = isTimed ? `${formatDuration(fromUs ?? 0)} to ${until}` : phase;
  return `${when}${region === null ? '' : `, ${region}`}`;
}

/** Returns true if a service level applies to the clusters of a region. */
export function isInRegion(level: ResolvedLevel, region: string): boolean {
  return level.region === null || `${region}/`.startsWith(`${level.region}/`);
}

/** Returns the reason for a missed `okAtLeast`. */
export function describeLowSuccess(ppm: number, okAtLeastPpm: number): string {
  return `${percent(ppm)} of the requests succeeded, expected at least ${okAtLeastPpm / 10_000} %`;
}

/** Returns the reason for a service level's missed `ok`. */
export function describeLowLevel(ppm: number, level: ResolvedLevel): string {
  return `service level (${nameOfLevel(level)}): ${percent(ppm)} succeeded, expected at least ${percent(level.okAtLeastPpm!)}`;
}
