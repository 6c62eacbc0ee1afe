/** Signals within this window count as one Ctrl-C, because both the terminal and npm deliver it. */
const ONE_PRESS_MS = 1_000;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** The first Ctrl-C stops the run cleanly, and the second exits. SIGINT is re-raised on exit, to stop shell loops. */
export class Interrupt {
  private firstMs: number | null = null;
  private signal: NodeJS.Signals | null = null;
  private readonly hear = (signal: NodeJS.Signals): void => {
    this.firstMs ??= performance.now();
    this.signal ??= signal;
    if (performance.now() - this.firstMs > ONE_PRESS_MS) {
      this.end();
      process.kill(process.pid, signal);
    }
  };

  constructor() {
    for (const signal of SIGNALS) process.on(signal, this.hear);
  }

  get isAsked(): boolean {
    return this.firstMs !== null;
  }

  end(): void {
    for (const signal of SIGNALS) process.off(signal, this.hear);
    const { signal } = this;
    if (signal !== null) process.once('exit', () => process.kill(process.pid, signal));
  }
}
