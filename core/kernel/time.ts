/** All times in the core are integer microseconds. */
export const MS_US = 1_000;
export const SECOND_US = 1_000_000;
export const MINUTE_US = 60 * SECOND_US;
export const HOUR_US = 60 * MINUTE_US;

/** A sentinel later than any real time. It means that no timer is set. */
export const NEVER_US = Number.MAX_SAFE_INTEGER;

/**
 * A node's clocks. The driver reuses this object, so a step must not retain it.
 * - `monoUs` is monotonic, starts at 0 on each boot and may drift by 200 ppm. Timeouts, alarms and leases use it.
 *   It follows every forward jump of the wall clock, because a machine cannot tell such a jump from a suspend.
 * - `wallUs` may be skewed and may jump. Dates in signed documents use it.
 */
export interface Now {
  monoUs: number;
  wallUs: number;
  /** The part of `monoUs` that came from forward jumps of the wall clock. Absent means 0. */
  jumpedUs?: number;
}

/** The wall clock has jumped if it gains more than this on the monotonic clock between two readings. */
export const CLOCK_JITTER_US = 50_000;

/** Returns how long the node has certainly run since its boot. Use it for a period whose end erases data. */
export function runningUs({ monoUs, jumpedUs = 0 }: Now): number {
  return monoUs - jumpedUs;
}
