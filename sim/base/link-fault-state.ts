import type { CutLink, LinkFault } from '../scenario/faults/resolved-link-faults.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';

/** Link fault actions, in the order in which they apply. An envelope that one action drops or holds skips the later ones. */
export const CUTS = 0;
export const LOSES = 1;
export const HOLDS = 2;
export const LIMITS = 3;
export const DELAYS = 4;
export const REORDERS = 5;
export const SLOWS = 6;
export const DUPLICATES = 7;

/** Maximum number of envelopes that one fault holds on one link. Further envelopes are dropped. */
export const MAX_HELD = 65_536;

/** The indexes of the affected senders and receivers. Null means the whole cluster. */
export interface AffectedNodes {
  readonly from: ReadonlySet<number> | null;
  readonly to: ReadonlySet<number> | null;
}

/** An envelope that a fault is holding back, with the random number sampled for it. */
export interface HeldEnvelope {
  readonly slot: number;
  readonly word: number;
}

export class LinkFaultState {
  readonly armed: ArmedFault<LinkFault | CutLink>;
  readonly act: number;
  /** Indexed by message kind: 1 if the fault affects the kind. Null means all kinds. */
  private readonly kinds: Uint8Array | null;
  /** The affected sender and receiver sets. Null means all nodes. */
  private readonly ends: readonly AffectedNodes[] | null;
  /** In ppm: the fault's probability, or the factor by which it slows the link. */
  readonly ppm: number = 1_000_000;
  /** Quantiles of the added delay. */
  readonly addUs: readonly number[] = [0, 0];
  readonly bytesPerSecond: number = 0;
  readonly queueBytes: number = 0;
  /** The time at which a bandwidth-limited link finishes sending its queue. */
  busyUntilUs = 0;
  readonly held: HeldEnvelope[] = [];

  constructor(
    armed: ArmedFault<LinkFault | CutLink>,
    kinds: Uint8Array | null,
    ends: readonly AffectedNodes[],
  ) {
    const { fault } = armed;
    this.armed = armed;
    this.kinds = kinds;
    this.ends = ends.some(({ from, to }) => from === null && to === null) ? null : ends;
    switch (fault.kind) {
      case 'cut':
      case 'cutLink':
        this.act = CUTS;
        return;
      case 'loss':
        this.act = LOSES;
        this.ppm = fault.ppm;
        return;
      case 'hold':
        this.act = HOLDS;
        return;
      case 'bandwidth':
        this.act = LIMITS;
        this.bytesPerSecond = fault.bytesPerSecond;
        this.queueBytes = fault.queueBytes;
        return;
      case 'delay':
        this.act = DELAYS;
        this.addUs = typeof fault.addUs === 'number' ? [fault.addUs, fault.addUs] : fault.addUs;
        return;
      case 'reorder':
        this.act = REORDERS;
        this.ppm = fault.ppm;
        this.addUs = [1, fault.byUs];
        return;
      case 'slow':
        this.act = SLOWS;
        this.ppm = fault.factorPpm;
        return;
      case 'duplicate':
        this.act = DUPLICATES;
        this.ppm = fault.ppm;
        return;
    }
  }

  get isFullCut(): boolean {
    return this.act === CUTS && this.kinds === null && this.ends === null;
  }

  /** Returns true if the fault applies to this message kind between these nodes. */
  concerns(kind: number, from: number, to: number): boolean {
    if (this.kinds !== null && this.kinds[kind] !== 1) return false;
    if (this.ends === null) return true;
    for (const ends of this.ends) {
      if ((ends.from === null || ends.from.has(from)) && (ends.to === null || ends.to.has(to))) return true;
    }
    return false;
  }
}
