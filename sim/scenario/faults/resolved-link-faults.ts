import type { FaultWithDuration, InstantFault } from './resolved-faults.ts';

/**
 * A fault on the links from one side to another, and also in reverse if `bothWays` is set. Sides list cluster names and
 * node names (which contain a slash). Link faults never affect a node's messages to itself, or traffic between users
 * and their gateways.
 */
export interface LinkFaultBase extends FaultWithDuration {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly bothWays: boolean;
  /** Further pairs of sides with the same fault. */
  readonly more?: readonly Sides[];
  /** Limits the fault to these message types (REQUEST) or operations (ANNOUNCE/manifest). HEARTBEAT is not allowed. */
  readonly only?: readonly string[];
}

export interface Sides {
  readonly from: readonly string[];
  readonly to: readonly string[];
}

/** A constant, or evenly spaced quantiles of a piecewise linear distribution that is sampled for each envelope. */
type FixedOrDrawn = number | readonly number[];

/** Removes links from the topology. Each link is given by the names of the sites at its ends. */
export interface CutLink extends FaultWithDuration {
  readonly kind: 'cutLink';
  readonly links: readonly (readonly [string, string])[];
}

export type ResolvedLinkFault =
  /** Drops all envelopes. */
  | ({ readonly kind: 'cut' } & LinkFaultBase)
  /** Buffers envelopes and delivers them in one burst when the fault ends. */
  | ({ readonly kind: 'hold' } & LinkFaultBase)
  | ({ readonly kind: 'loss'; readonly ppm: number } & LinkFaultBase)
  | ({ readonly kind: 'duplicate'; readonly ppm: number } & LinkFaultBase)
  | ({ readonly kind: 'delay'; readonly addUs: FixedOrDrawn } & LinkFaultBase)
  /** Multiplies the latency by `factorPpm`, which is at least 1,000,000. */
  | ({ readonly kind: 'slow'; readonly factorPpm: number } & LinkFaultBase)
  /** Delays random envelopes by up to `byUs`, so that later ones overtake them. */
  | ({ readonly kind: 'reorder'; readonly ppm: number; readonly byUs: number } & LinkFaultBase)
  /** Limits each direction between two clusters to one shared rate, and drops any backlog beyond `queueBytes`. */
  | ({
      readonly kind: 'bandwidth';
      readonly bytesPerSecond: number;
      readonly queueBytes: number;
    } & LinkFaultBase)
  | CutLink
  /** Ends all active link faults. */
  | ({ readonly kind: 'heal' } & InstantFault);

export type LinkFault = Extract<ResolvedLinkFault, LinkFaultBase>;
