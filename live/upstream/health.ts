/** The health of one upstream, from its probes and its jobs. */

/** A failed job is reported for this long, unless a job succeeds or the server restarts. */
const FAILURE_MEMORY_MS = 5 * 60_000;

/** A request that did not fit is reported for this long. */
const OVERFLOW_MEMORY_MS = 60 * 60_000;
const MAX_OVERFLOWS = 10_000;

export interface HealthReport {
  /** `down`: the last probe failed. `degraded`: it passed, but the last job failed. */
  readonly state: 'loading' | 'up' | 'degraded' | 'down';
  readonly problem: string | null;
}

export class Health {
  report: HealthReport = { state: 'loading', problem: null };
  onChange: (report: HealthReport) => void = () => undefined;
  private failedMs = 0;
  private overflowsMs: number[] = [];

  /** The number of requests of the last hour that exceeded the context. */
  get overflows(): number {
    this.overflowsMs = this.overflowsMs.filter((ms) => performance.now() - ms < OVERFLOW_MEMORY_MS);
    return this.overflowsMs.length;
  }

  noteOverflow(): void {
    if (this.overflows < MAX_OVERFLOWS) this.overflowsMs.push(performance.now());
  }

  noteProbe(problem: string | null): void {
    if (problem !== null) this.set('down', problem);
    else if (this.report.state !== 'degraded' || performance.now() - this.failedMs > FAILURE_MEMORY_MS)
      this.set('up', null);
  }

  noteJob(problem: string | null): void {
    if (problem === null) return this.set('up', null);
    this.failedMs = performance.now();
    if (this.report.state !== 'down') this.set('degraded', problem);
  }

  private set(state: HealthReport['state'], problem: string | null): void {
    if (state === this.report.state && problem === this.report.problem) return;
    this.report = { state, problem };
    this.onChange(this.report);
  }
}
