import type { Step } from '../../feature/feature.ts';
import { integer, peer, record, table, text, type Of } from '../../kernel/shape.ts';
import { NEVER_US, runningUs } from '../../kernel/time.ts';
import { reasonShape } from '../../wording/reason-shape.ts';
import { documentId } from '../ledger/documents.ts';

/** How long this host has had a notice on its disk. */
export const timerShape = record({
  elapsedUs: integer,
  /** The wall time up to which `elapsedUs` is counted. It never goes back. */
  countedWallUs: integer,
  /** The node epoch in which the timer started. A restored disk gives the node a new epoch. */
  epoch: integer,
});
export type Timer = Of<typeof timerShape>;

/** One round of asking the other hosts whether a pod may be erased. */
const pollShape = record({
  sinceUs: integer,
  /** Replies to requests before this sequence number belong to an earlier round. */
  sinceN: integer,
  /** Each host's objection, or '', and the disk with which it replied. */
  votes: table(peer, record({ objection: reasonShape(256), disk: integer })),
});
export type Poll = Of<typeof pollShape>;

export const erasureShape = record({
  /** By the notice's hash. */
  timers: table(documentId, timerShape),
  /** The running time at the timers' last update. */
  countedUs: integer,
  /** The monotonic time of their next update. */
  nextUs: integer,
  /** By the order's hash and the pod's number. */
  polls: table(text(256), pollShape),
});
export type Erasure = Of<typeof erasureShape>;
export type ErasureStep = Step<Erasure>;

export function erasureOf(step: ErasureStep): Erasure {
  return (step.state ??= {
    timers: new Map(),
    countedUs: runningUs(step.now),
    nextUs: NEVER_US,
    polls: new Map(),
  });
}
