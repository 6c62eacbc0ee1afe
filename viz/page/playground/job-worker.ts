import type { Jobs, Reply } from './messages.ts';

/** The job was stopped before it finished. */
export class JobStopped extends Error {}

interface Pending {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
  readonly onProgress?: ((nowUs: number, untilUs: number) => void) | undefined;
}

/** A Web Worker that runs jobs in order. */
export class JobWorker {
  private worker: Worker | null = null;
  private pending: Pending[] = [];

  /** Rejects with `Stopped` if `stop` is called first. */
  run<K extends keyof Jobs>(
    kind: K,
    input: Jobs[K]['input'],
    onProgress?: Pending['onProgress'],
  ): Promise<Jobs[K]['result']> {
    return new Promise((resolve, reject) => {
      this.pending.push({ resolve, reject, onProgress });
      (this.worker ??= this.start()).postMessage({ kind, input });
    });
  }

  /** Ends all jobs at once. An idle worker is kept, because its compiled code makes the next run faster. */
  stop(): void {
    if (this.pending.length > 0) this.end(new JobStopped());
  }

  private end(error: Error): void {
    this.worker?.terminate();
    this.worker = null;
    for (const { reject } of this.pending.splice(0)) reject(error);
  }

  private start(): Worker {
    // A worker that is loaded from a URL does not inherit the page's content security policy, so it may use eval.
    const worker = new Worker(new URL('worker.js', document.baseURI));
    worker.addEventListener('message', ({ data }: MessageEvent<Reply>) => {
      if (worker !== this.worker) return;
      if (data.kind === 'progress') this.pending[0].onProgress?.(data.nowUs, data.untilUs);
      else if (data.kind === 'done') this.pending.shift()!.resolve(data.result as never);
      else this.pending.shift()!.reject(new Error(data.message));
    });
    worker.addEventListener('error', ({ message }) =>
      this.end(new Error(message || 'worker.js could not be loaded')),
    );
    return worker;
  }
}
