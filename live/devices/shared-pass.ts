/** A pass over less data than this is cheap, so its result is never reused. */
const CHEAP_BYTES = 256 * 1024;
/** A result is reused for as long as it takes to keep all passes below this rate. */
const BYTES_PER_MS = 2_000;

/** Runs a check of a whole file for many callers, so that its cost does not grow with their number. */
export class SharedPass {
  private readonly check: () => Promise<boolean>;
  private readonly measureBytes: () => number;
  private running: Promise<unknown> = Promise.resolve();
  private waiting: Promise<boolean> | null = null;
  private intactUntilMs = 0;

  constructor(check: () => Promise<boolean>, measureBytes: () => number) {
    this.check = check;
    this.measureBytes = measureBytes;
  }

  /** Returns the result of a pass that starts after this call. */
  run(): Promise<boolean> {
    if (this.waiting === null) {
      this.waiting = this.running.then(() => this.runNow());
      this.running = this.waiting.catch(() => undefined);
    }
    return this.waiting;
  }

  /** Returns true if a pass over a large file has recently succeeded. */
  async isRecent(): Promise<boolean> {
    await this.running;
    return performance.now() < this.intactUntilMs;
  }

  private async runNow(): Promise<boolean> {
    this.waiting = null;
    this.intactUntilMs = 0;
    if (!(await this.check())) return false;
    const bytes = this.measureBytes();
    if (bytes > CHEAP_BYTES) this.intactUntilMs = performance.now() + bytes / BYTES_PER_MS;
    return true;
  }
}
