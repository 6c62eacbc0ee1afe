import { CLOCK_JITTER_US, type Now } from '../../core/kernel/time.ts';

/**
 * The monotonic and wall clocks of one boot. The system's monotonic clock stops during suspend while leases keep
 * expiring on other nodes, so any gain of the wall clock is added to it. Setting the wall clock forward therefore makes
 * leases expire early.
 */
export class Clocks {
  private readonly startedMs = performance.now();
  private steadyMs = this.startedMs;
  private wallMs = Date.now();
  private jumpedUs = 0;

  read(now: Now): void {
    const steadyMs = performance.now();
    const wallMs = Date.now();
    const gainedUs = Math.round((wallMs - this.wallMs - (steadyMs - this.steadyMs)) * 1_000);
    if (gainedUs > CLOCK_JITTER_US) this.jumpedUs += gainedUs;
    this.steadyMs = steadyMs;
    this.wallMs = wallMs;
    now.monoUs = Math.floor((steadyMs - this.startedMs) * 1_000) + this.jumpedUs;
    now.jumpedUs = this.jumpedUs;
    now.wallUs = wallMs * 1_000;
  }
}
