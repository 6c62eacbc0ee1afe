/** Of one Ctrl-C more than one process tells us: the terminal, and npm, which passes it on. */
const ONE_PRESS_MS = 1_000;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/**
 * Ctrl-C ends what is simulated, and what came of it is written all the same; another one, later on, ends that too. In the end the process
 * dies of the signal, as if it had never been heard: by that a shell knows that its loop is to end as well.
 */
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
