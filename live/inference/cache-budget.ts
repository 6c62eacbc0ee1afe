/** Admits a model's jobs in order of arrival, while the tokens that they reserve fit into the memory for KV caches. */
import type { Progress } from './model.ts';

/** Interval between a waiting job's reports. A job can be cancelled only when it reports. */
const REPORT_MS = 100;

export interface Reservation {
  readonly tokens: number;
  wake?: () => void;
}

export class CacheBudget {
  readonly #maxTokens: number;
  /** The running jobs, and then the waiting ones. */
  readonly #reservations = new Set<Reservation>();

  constructor(maxTokens: number) {
    this.#maxTokens = maxTokens;
  }

  /** Ends when the job may run. The caller must release the reservation, even if it stops waiting. */
  async *reserve(reservation: Reservation): AsyncGenerator<Progress, void> {
    this.#reservations.add(reservation);
    while (!this.#fits(reservation)) {
      await new Promise<void>((resolve) => setTimeout((reservation.wake = resolve), REPORT_MS));
      yield { promptTokens: 0, generatedTokens: 0, hasWaited: true };
    }
  }

  release(reservation: Reservation): void {
    this.#reservations.delete(reservation);
    for (const { wake } of this.#reservations) wake?.();
  }

  #fits(reservation: Reservation): boolean {
    let tokens = 0;
    for (const earlier of this.#reservations) {
      tokens += earlier.tokens;
      if (earlier === reservation) break;
    }
    return tokens <= this.#maxTokens;
  }
}
