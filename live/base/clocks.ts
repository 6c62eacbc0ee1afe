import type { Now } from '../../core/kernel/time.ts';

/** If the wall clock gains more than this on the monotonic clock between readings, the machine was suspended. */
const MOST_APART_MS = 50;

/**
 * The monotonic and wall clocks of one boot. The system's monotonic clock stops during suspend while leases keep
 * expiring on other nodes, so any gain of the wall clock is added to it. Setting the wall clock forward therefore makes
 * leases expire early.
 */
export class Clocks {
  private startedMs = performance.now();
  private steadyMs = this.startedMs;
  private wallMs = Date.now();

  read(now: Now): void {
    const steadyMs = performance.now();
    const wallMs = Date.now();
    const sleptMs = wallMs - this.wallMs - (steadyMs - this.steadyMs);
    if (sleptMs > MOST_APART_MS) this.startedMs -= sleptMs;
    this.steadyMs = steadyMs;
    this.wallMs = wallMs;
    now.monoUs = Math.floor((steadyMs - this.startedMs) * 1_000);
    now.wallUs = wallMs * 1_000;
  }
}
