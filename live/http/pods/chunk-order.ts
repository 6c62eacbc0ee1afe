/** Hosts accept an upload's chunks only in order. If a client sends several at once, each waits here for the one before it. */
import type { WriteHead } from './pod-fields.ts';

/** After this wait a chunk goes ahead, and the host's reply tells the client where to continue. */
const MAX_WAIT_MS = 30_000;

export interface Turn {
  wait(): Promise<void>;
  /** Call this when the chunk has been answered or has failed. */
  end(): void;
}

export class ChunkOrder {
  private readonly open = new Map<string, Promise<void>>();

  /** Call this as soon as the chunk's first line has arrived. An upload's id is derived from its owner. */
  enter({ boot, n, index }: NonNullable<WriteHead['chunk']>): Turn {
    const keyOf = (at: number): string => `${boot} ${n} ${at}`;
    let release: () => void;
    const ended = new Promise<void>((resolve) => (release = resolve));
    this.open.set(keyOf(index), ended);
    return {
      wait: async () => {
        let timer: NodeJS.Timeout | undefined;
        const timeout = new Promise((resolve) => (timer = setTimeout(resolve, MAX_WAIT_MS)));
        await Promise.race([this.open.get(keyOf(index - 1)), timeout]);
        clearTimeout(timer);
      },
      end: () => {
        if (this.open.get(keyOf(index)) === ended) this.open.delete(keyOf(index));
        release();
      },
    };
  }
}
