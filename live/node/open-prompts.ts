/** Keeps a prompt in memory while a request needs it, however long that takes, and releases it afterwards. */
import type { Envelope } from '../../core/kernel/envelope.ts';
import { ASK, CROSS, RUN } from '../../core/schema/kinds.ts';
import type { Contents } from '../devices/contents.ts';
import { refsOf } from '../net/content-transfer.ts';
import type { Driver } from './driver.ts';

const SWEEP_MS = 1_000;
/** A prompt of this size starts a sweep, so that the photos of finished requests do not pile up. */
const LARGE_BYTES = 1024 * 1024;
/** The longest time that a request is assumed to wait in the driver's inbox. */
const INBOX_MS = 30_000;

export class OpenPrompts {
  private readonly driver: Pick<Driver, 'node' | 'waiting'>;
  private readonly contents: Contents;
  /** The latest arrival time of each prompt, by hash. */
  private readonly arrivals = new Map<string, number>();
  private readonly timer = setInterval(() => this.sweep(), SWEEP_MS).unref();

  constructor(driver: OpenPrompts['driver'], contents: Contents) {
    this.driver = driver;
    this.contents = contents;
    contents.onFull = () => this.sweep();
  }

  /** Call this for every envelope from the network or from a user, as it enters the inbox. */
  track(envelope: Envelope): void {
    if (envelope.kind !== ASK && envelope.kind !== RUN && envelope.kind !== CROSS) return;
    for (const { hash, sizeBytes } of refsOf(envelope)) {
      if (sizeBytes > LARGE_BYTES && !this.arrivals.has(hash)) this.sweep();
      this.arrivals.set(hash, performance.now());
      this.contents.pin(hash);
    }
  }

  close(): void {
    clearInterval(this.timer);
  }

  private sweep(): void {
    const { gateway, bridge, compute } = this.driver.node;
    const searches = [gateway?.searcher, bridge?.inward, bridge?.outward].flatMap((searcher) => [
      ...(searcher?.searches.entries() ?? []),
    ]);
    const needed = new Set([...searches, ...(compute?.jobs ?? [])].map(({ want }) => want.prompt.hash));
    const handledMs = this.driver.waiting === 0 ? Infinity : performance.now() - INBOX_MS;
    for (const [hash, arrivalMs] of this.arrivals) {
      if (needed.has(hash) || arrivalMs > handledMs) continue;
      this.arrivals.delete(hash);
      this.contents.release(hash);
    }
  }
}
