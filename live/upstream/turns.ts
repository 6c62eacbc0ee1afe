/** Holds back the jobs that a server cannot run together, although it has a slot for each. They start in order of arrival. */
import { CacheBudget } from '../inference/cache-budget.ts';

const WHOLE = 2 ** 20;

export class Turns {
  private readonly budget = new CacheBudget(WHOLE);
  /** The last caller whose text goes to the server unmarked, and the clearing of the cache that precedes their jobs. */
  private owner: { readonly salt: string; readonly cleared: Promise<void> } | undefined;
  private hasHadOwner = false;

  /**
   * Runs `work` once its share of the server is free, or at once when the signal is aborted.
   * @param share from 0, which waits only for earlier jobs, to 1, which runs alone
   */
  async take<T>(share: number, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    const reservation = { tokens: Math.min(WHOLE, Math.max(1, Math.floor(share * WHOLE))) };
    try {
      const waiting = this.budget.reserve(reservation);
      while (!(await waiting.next()).done) if (signal?.aborted) break;
      return await work();
    } finally {
      this.budget.release(reservation);
    }
  }

  /**
   * Runs a job that would find other callers' text in the server's cache (R6.1-7). If the previous such job had another
   * caller, `clear` first runs alone. It continues if this job is cancelled, because the caller's next job relies on it.
   */
  takeAfterClearing<T>(
    salt: string,
    clear: (isFirst: boolean) => Promise<void>,
    signal: AbortSignal | undefined,
    work: () => Promise<T>,
  ): Promise<T> {
    if (this.owner?.salt !== salt) {
      const isFirst = !this.hasHadOwner;
      this.hasHadOwner = true;
      const cleared = this.take(1, undefined, () => clear(isFirst));
      this.owner = { salt, cleared };
      cleared.catch(() => {
        if (this.owner?.cleared === cleared) this.owner = undefined;
      });
    }
    const { cleared } = this.owner;
    return this.take(0, signal, async () => {
      if (!signal?.aborted) await cleared;
      return work();
    });
  }
}
