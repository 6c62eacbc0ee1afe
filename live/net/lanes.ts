/** Queues for transfers. Each lane runs a limited number at once, so that one slow peer delays only its own. */

const MAX_WAITING = 512;
/** The core has repeated a message or given up on it by this time. */
const MAX_WAIT_MS = 10_000;

interface Waiting {
  readonly sinceMs: number;
  readonly start: (mayRun: boolean) => void;
}

interface Lane {
  readonly running: Set<string>;
  readonly waiting: Map<string, Waiting>;
}

export class Lanes {
  private readonly width: number;
  private readonly maxWaitMs: number;
  private readonly lanes = new Map<string, Lane>();

  constructor(width: number, maxWaitMs = MAX_WAIT_MS) {
    this.maxWaitMs = maxWaitMs;
    this.width = width;
  }

  /**
   * Runs a transfer in its turn, or resolves to undefined if it is dropped. Transfers with equal `key` are repetitions: a new
   * one takes the place of a waiting one, and is dropped if one is running.
   */
  async run<T>(name: string, key: string, transfer: () => Promise<T>): Promise<T | undefined> {
    const lane = this.lanes.get(name) ?? { running: new Set(), waiting: new Map() };
    const earlier = lane.waiting.get(key);
    if (lane.running.has(key) || (earlier === undefined && lane.waiting.size >= MAX_WAITING))
      return undefined;
    earlier?.start(false);
    this.lanes.set(name, lane);
    const mayRun = await new Promise<boolean>((start) => {
      lane.waiting.set(key, { sinceMs: performance.now(), start });
      this.proceed(name, lane);
    });
    if (!mayRun) return undefined;
    try {
      return await transfer();
    } finally {
      lane.running.delete(key);
      this.proceed(name, lane);
    }
  }

  private proceed(name: string, { running, waiting }: Lane): void {
    for (const [key, { sinceMs, start }] of waiting) {
      const isOld = performance.now() - sinceMs > this.maxWaitMs;
      if (!isOld && running.size >= this.width) break;
      waiting.delete(key);
      if (!isOld) running.add(key);
      start(!isOld);
    }
    if (running.size === 0) this.lanes.delete(name);
  }
}
