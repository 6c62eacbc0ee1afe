import { CLOCK_JITTER_US, type Now } from '../../core/kernel/time.ts';

/** Wall-clock time at the start of a simulation, in µs. It is large so that it cannot be mistaken for monotonic time. */
export const WALL_EPOCH_US = 2 ** 40;

/** Maximum drift of a monotonic clock, in ppm. The protocol assumes this bound. */
export const MAX_DRIFT_PPM = 200;

/**
 * A node's clocks. The wall clock may have any offset. The monotonic clock resets at boot, drifts, and follows the wall
 * clock's forward jumps, as a live node's does.
 */
export interface Clock {
  driftPpm: number;
  /** At world time `anchorUs` the monotonic clock read `anchorMonoUs`. The drift has been constant since then. */
  anchorUs: number;
  anchorMonoUs: number;
  wallOffsetUs: number;
  /** The sum of the forward jumps since the boot. `anchorMonoUs` includes it. */
  jumpedUs: number;
}

/** Resets the monotonic clock to 0 at boot. The drift is unchanged. */
export function restartClock(clock: Clock, worldUs: number): void {
  clock.anchorUs = worldUs;
  clock.anchorMonoUs = 0;
  clock.jumpedUs = 0;
}

/** Sets the wall clock forward, or back if `byUs` is negative. */
export function shiftWallClock(clock: Clock, byUs: number): void {
  clock.wallOffsetUs += byUs;
  if (byUs <= CLOCK_JITTER_US) return;
  clock.anchorMonoUs += byUs;
  clock.jumpedUs += byUs;
}

/** Changes the drift rate without changing the current reading. */
export function setDrift(clock: Clock, worldUs: number, driftPpm: number): void {
  clock.anchorMonoUs = monoAt(clock, worldUs);
  clock.anchorUs = worldUs;
  clock.driftPpm = Math.max(-MAX_DRIFT_PPM, Math.min(MAX_DRIFT_PPM, driftPpm));
}

/** Reads both clocks into `now`. `worldUs` must not precede the last boot or drift change. */
export function readClock(clock: Clock, worldUs: number, now: Now): void {
  now.monoUs = monoAt(clock, worldUs);
  now.jumpedUs = clock.jumpedUs;
  now.wallUs = Math.max(0, WALL_EPOCH_US + worldUs + clock.wallOffsetUs);
}

/** Returns the earliest world time at which the monotonic clock reads at least `monoUs`. */
export function worldUsAt(clock: Clock, monoUs: number): number {
  const { driftPpm, anchorUs, anchorMonoUs } = clock;
  const aheadUs = monoUs - anchorMonoUs;
  if (driftPpm === 0 || aheadUs <= 0) return anchorUs + aheadUs;
  // The floating-point estimate can be off by 1 or 2 µs. The loops correct it.
  let sinceUs = Math.ceil(aheadUs / (1 + driftPpm / 1_000_000));
  while (elapsedUs(driftPpm, sinceUs) < aheadUs) sinceUs++;
  while (sinceUs > 0 && elapsedUs(driftPpm, sinceUs - 1) >= aheadUs) sinceUs--;
  return anchorUs + sinceUs;
}

function monoAt({ driftPpm, anchorUs, anchorMonoUs }: Clock, worldUs: number): number {
  return anchorMonoUs + elapsedUs(driftPpm, worldUs - anchorUs);
}

/** Converts a world duration to clock time. The result is exact, because a year in µs times 200 is below 2^53. */
function elapsedUs(driftPpm: number, us: number): number {
  return driftPpm === 0 ? us : us + Math.floor((us * driftPpm) / 1_000_000);
}
