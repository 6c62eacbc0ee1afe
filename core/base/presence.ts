import { derived, integer, record, upTo, type Of } from '../kernel/shape.ts';
import { NEVER_US } from '../kernel/time.ts';
import type { Beat } from '../schema/kinds.ts';

/** The state of a node's heartbeats and trust reports to the index nodes of its cluster. */
export const presenceShape = record({
  nextBeatUs: integer,
  beats: integer,
  /** The body of the last heartbeat, reused while it is still accurate. */
  lastBeat: derived<Beat | null>(),
  /** A bit mask of the node's own attestations that are valid in its cluster. */
  valid: upTo(255),
  /** The number of its own vouches and audits that the node has reported to the index nodes. */
  vouched: integer,
  /** The trust level that an index node last reported for this node, and its expiry on the monotonic clock. */
  reportedLevel: upTo(4),
  reportedUntilUs: integer,
});

export type Presence = Of<typeof presenceShape>;

export function createPresence(): Presence {
  return {
    nextBeatUs: NEVER_US,
    beats: 0,
    lastBeat: null,
    valid: 0,
    vouched: 0,
    reportedLevel: 0,
    reportedUntilUs: 0,
  };
}
