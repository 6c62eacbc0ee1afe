/** Signals within this window count as one Ctrl-C, because both the terminal and npm deliver it. */
const ONE_PRESS_MS = 1_000;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** The first Ctrl-C stops the run cleanly, and the second exits. SIGINT is re-raised on exit, to stop shell loops. */
export class Interrupt {
  private isFirstPressOver = false;
  private signal: NodeJS.Signals | null = null;
  private readonly hear = (signal: NodeJS.Signals): void => {
    // Saving results can block the event loop. The immediate lets a duplicate that was waiting meanwhile be handled first.
    if (this.signal === null)
      setTimeout(() => setImmediate(() => (this.isFirstPressOver = true)), ONE_PRESS_MS).unref();
    this.signal ??= signal;
    if (this.isFirstPressOver) {
      this.end();
      process.kill(process.pid, signal);
    }
  };

  constructor() {
    for (const signal of SIGNALS) process.on(signal, this.hear);
  }

  get isAsked(): boolean {
    return this.signal !== null;
  }

  end(): void {
    for (const signal of SIGNALS) process.off(signal, this.hear);
    const { signal } = this;
    if (signal !== null) process.once('exit', () => process.kill(process.pid, signal));
  }
}
