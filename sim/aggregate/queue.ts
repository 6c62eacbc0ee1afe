/** A queueing model of a pool of compute nodes. It replaces the routing and scheduling of single requests. */
import { LONG_JOB_FACTOR } from '../../core/inference/queue-limits.ts';

export interface Pool {
  /** The numbers of requests that can run and wait. */
  readonly slots: number;
  readonly queue: number;
  /** Equally likely service times in ascending order, as multiples of their mean. */
  readonly times: readonly number[];
  /** The deadline, as a multiple of the mean service time. */
  readonly deadline: number;
  /** With batching, the share by which service is shorter in an empty pool than in a full one. */
  readonly contention?: number;
}

/** State probabilities are rescaled when they exceed this bound, to avoid overflow. */
const LARGE = 1e100;

/**
 * Returns the share of requests that are answered in time, if the offered work is `load` times the capacity.
 *
 * The number of requests in the pool is a birth-death chain, as in an M/M/c/K queue. A request that finds the queue full
 * is rejected, and so is one whose wait would leave too little time for a long answer (R3-6). Any other request succeeds
 * if its wait plus its service time meets the deadline. A request is stopped at its deadline.
 */
export function answeredShare({ slots, queue, times, deadline, contention = 0 }: Pool, load: number): number {
  if (slots === 0) return 0;
  const arrivals = load * slots;
  let probability = 1;
  let total = 0;
  let answered = 0;
  let wait = 0;
  // `inTime` service times fit into the time that is left, and `work` is their sum.
  let inTime = times.length;
  let work = times.length;
  // A node never sheds a request that has waited for less than a fifth of its deadline.
  const longestWait = Math.max(deadline - LONG_JOB_FACTOR, deadline / 5);
  for (let present = 0; present < slots + queue && wait <= longestWait; present++) {
    const pace = 1 - contention * Math.max(0, 1 - (present + 1) / slots);
    const left = Math.max(0, deadline - wait) / pace;
    while (inTime > 0 && times[inTime - 1] > left) work -= times[--inTime];
    total += probability;
    answered += (probability * inTime) / times.length;
    const held = (pace * Math.max(0, work + (times.length - inTime) * left)) / times.length;
    probability *= (arrivals * held) / Math.min(slots, present + 1);
    if (present + 1 >= slots) wait += held / slots;
    if (probability > LARGE)
      [probability, total, answered] = [1, total / probability, answered / probability];
  }
  return answered / (total + probability);
}
