/** Transfers the next chunks of a file ahead of time, so that the link is busy while nodes handle the current one. */

const CHUNKS_AHEAD = 2;
/** After a chunk this slow, round trips hardly matter, and parallel chunks might fall below the minimum rate. */
const SLOW_CHUNK_MS = 10_000;

export class ChunkPipeline<T> {
  private readonly transfer: (index: number, signal: AbortSignal) => Promise<T>;
  private readonly signal: AbortSignal | undefined;
  private readonly started = new Map<number, Promise<T>>();
  private cancellation = new AbortController();
  /** The first chunk goes alone, because its reply may refuse the file or name another chunk to continue with. */
  private lastWaitMs = Infinity;

  constructor(transfer: (index: number, signal: AbortSignal) => Promise<T>, signal?: AbortSignal) {
    this.transfer = transfer;
    this.signal = signal;
  }

  hasStarted(index: number): boolean {
    return this.started.has(index);
  }

  /** Returns a chunk's result, and starts the following chunks below `end`. Call `cancel` after the last one, or an error. */
  async take(index: number, end: number): Promise<T> {
    this.signal?.throwIfAborted();
    this.signal?.addEventListener('abort', this.cancel);
    const startMs = performance.now();
    const result = this.start(index);
    if (this.lastWaitMs < SLOW_CHUNK_MS)
      for (let next = index + 1; next < end && next <= index + CHUNKS_AHEAD; next++)
        this.start(next).catch(() => undefined);
    try {
      return await result;
    } finally {
      this.started.delete(index);
      this.lastWaitMs = performance.now() - startMs;
    }
  }

  /** Aborts the chunks that have been started. */
  readonly cancel = (): void => {
    this.signal?.removeEventListener('abort', this.cancel);
    this.cancellation.abort(this.signal?.reason);
    this.cancellation = new AbortController();
    this.started.clear();
    this.lastWaitMs = Infinity;
  };

  private start(index: number): Promise<T> {
    if (!this.started.has(index)) this.started.set(index, this.transfer(index, this.cancellation.signal));
    return this.started.get(index)!;
  }
}
