/** Frees pod data that was fetched as model input once no job needs it, so compute nodes retain none (R6.1-2). */
import type { Envelope } from '../../core/kernel/envelope.ts';
import { POD_FOUND } from '../../core/schema/kinds.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { PodFound } from '../../core/schema/pod-records.ts';
import type { Contents } from '../devices/contents.ts';

/** Time allowed for a job or a gateway read to claim a newly arrived blob. */
const CLAIM_MS = 5_000;
const SWEEP_MS = 1_000;

export class PodContexts {
  private readonly node: Node;
  private readonly contents: Contents;
  /** The latest arrival time of each blob, by hash. */
  private readonly came = new Map<string, number>();
  private timer: NodeJS.Timeout | null = null;

  constructor(node: Node, contents: Contents) {
    this.node = node;
    this.contents = contents;
  }

  /** Call this for every envelope from the network. */
  hear({ kind, body }: Envelope): void {
    if (kind !== POD_FOUND || this.node.compute === null) return;
    for (const { content } of (body as PodFound).copy.versions)
      this.came.set(content.hash, performance.now());
    this.timer ??= setInterval(() => this.sweep(), SWEEP_MS).unref();
  }

  /** Drops a blob that a model has read. This is deferred so that other jobs from the same step can read it too. */
  used(hash: string): void {
    setImmediate(() => {
      if (!this.isAwaited(hash)) this.forget(hash);
    });
  }

  close(): void {
    if (this.timer !== null) clearInterval(this.timer);
    this.timer = null;
  }

  private sweep(): void {
    const nowMs = performance.now();
    const beforeMs = nowMs - CLAIM_MS;
    // Refresh the blobs of queued jobs. This also starts tracking decrypted blobs, which have new hashes.
    for (const hash of this.awaited()) this.came.set(hash, nowMs);
    for (const [hash, cameMs] of [...this.came]) if (cameMs < beforeMs) this.forget(hash);
    if (this.came.size === 0) this.close();
  }

  private forget(hash: string): void {
    this.came.delete(hash);
    this.contents.forget(hash);
  }

  private isAwaited(hash: string): boolean {
    return this.awaited().includes(hash);
  }

  /** Returns the hashes of the blobs that queued jobs need. */
  private awaited(): string[] {
    const waiting = (this.node.compute?.jobs ?? []).filter(({ isStarted }) => !isStarted);
    return waiting.flatMap(({ fetches }) =>
      fetches.flatMap(({ contents }) => contents.map(({ hash }) => hash)),
    );
  }
}
