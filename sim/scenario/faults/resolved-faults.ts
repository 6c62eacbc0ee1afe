import type { ResolvedLinkFault } from './resolved-link-faults.ts';
import type { ResolvedNodeFault } from './resolved-node-faults.ts';

/** A fault as plain JSON. Scripted and randomly generated faults have the same form. */
export type ResolvedFault = ResolvedLinkFault | ResolvedNodeFault;

export type FaultKind = ResolvedFault['kind'];

export interface InstantFault {
  /** Start time. A fault with `after` starts waiting for its event at this time. */
  readonly atUs: number;
  /** The name that other faults use in `after`. */
  readonly name?: string;
  /** If set, the run is vacuous unless the fault fires and affects something. */
  readonly mustFire?: true;
  readonly after?: ResolvedAnchor;
}

export interface FaultWithDuration extends InstantFault {
  /** End time. Null means the end of the run, or the duration given in `after`. */
  readonly untilUs: number | null;
  readonly flap?: ResolvedFlap;
}

/** The simulator event that triggers a fault. If the event never occurs, the fault never fires. */
export interface ResolvedAnchor {
  /** The event kind, e.g. `node.down`. */
  readonly event: string;
  /** The event must concern one of these subjects. An empty list matches any subject. */
  readonly of: readonly string[];
  /** The occurrence that triggers the fault, counted from 1. */
  readonly nth: number;
  /** Delay from the event to the fault. `forUs` is the fault's duration, or null for the rest of the run. */
  readonly delayUs: number;
  readonly forUs: number | null;
}

/** Quantiles of the on and off periods of a flapping fault. It starts on, and each period is sampled separately. */
export interface ResolvedFlap {
  readonly onUs: readonly number[];
  readonly offUs: readonly number[];
}
