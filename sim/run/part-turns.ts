/** Indexes of the two counters: threads that have reached the barrier, and completed turns. */
const ARRIVED = 0;
const TURN = 1;
const COUNTS_BYTES = 8;
/** Spin iterations before a thread sleeps. The other threads usually arrive within microseconds. */
const SPIN_ITERATIONS = 5_000;

/**
 * A barrier over shared memory: no thread starts the next turn until all have finished this one. The shared data is
 * double-buffered, because a fast thread writes for the next turn while a slow one still reads this turn's.
 */
export class TurnBarrier {
  private readonly counts: Int32Array;
  private readonly nextUs: Float64Array;
  /** One flag for each pair of sending and receiving thread, set if a message is waiting. */
  private readonly mail: Uint8Array;
  private readonly threads: number;
  private readonly own: number;
  private side = 0;

  static sizeBytes(threads: number): number {
    return COUNTS_BYTES + 2 * (8 * threads + threads * threads);
  }

  constructor(shared: SharedArrayBuffer, threads: number, own: number) {
    this.threads = threads;
    this.own = own;
    this.counts = new Int32Array(shared, 0, 2);
    this.nextUs = new Float64Array(shared, COUNTS_BYTES, 2 * threads);
    this.mail = new Uint8Array(shared, COUNTS_BYTES + 16 * threads);
  }

  /** Records whether this thread has a message for `thread`. Call it before `end`. */
  tell(thread: number, hasMail: boolean): void {
    this.mail[this.placeOf(this.side, this.own, thread)] = hasMail ? 1 : 0;
  }

  /** Returns true if `thread` sent this thread a message in the last turn. */
  hasMail(thread: number): boolean {
    return this.mail[this.placeOf(1 - this.side, thread, this.own)] === 1;
  }

  /** Waits until all threads have ended the turn, and returns the smallest `nextUs` that any of them passed. */
  end(nextUs: number): number {
    const { counts, threads, side } = this;
    this.nextUs[side * threads + this.own] = nextUs;
    this.side = 1 - side;
    const turn = Atomics.load(counts, TURN);
    if (Atomics.add(counts, ARRIVED, 1) + 1 === threads) {
      Atomics.store(counts, ARRIVED, 0);
      Atomics.add(counts, TURN, 1);
      Atomics.notify(counts, TURN);
    } else {
      for (let i = 0; i < SPIN_ITERATIONS && Atomics.load(counts, TURN) === turn; i++);
      while (Atomics.load(counts, TURN) === turn) Atomics.wait(counts, TURN, turn);
    }
    return Math.min(...this.nextUs.subarray(side * threads, (side + 1) * threads));
  }

  private placeOf(side: number, from: number, to: number): number {
    return (side * this.threads + from) * this.threads + to;
  }
}
