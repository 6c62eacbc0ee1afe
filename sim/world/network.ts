import { mixInteger, mixWord } from '../../core/kernel/rng.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { EXPONENTIAL_P95_PPM, EXPONENTIAL_PPM } from '../engine/exponential.ts';
import {
  CUTS,
  DELAYS,
  DUPLICATES,
  HOLDS,
  LIMITS,
  LOSES,
  MAX_HELD,
  REORDERS,
  SLOWS,
  type LinkFaultState,
} from '../base/link-fault-state.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';
import type { ResolvedNetwork } from '../scenario/resolved.ts';
import { valueAtQuantile } from '../engine/seeds.ts';

/** One direction between two clusters, with its active faults in the order in which they apply. */
export interface Link {
  readonly harms: LinkFaultState[];
}

/** The link states that one fault has added, so that they can be removed later. */
export type AppliedFaults = readonly (readonly [link: Link, harm: LinkFaultState])[];

/** A limited link is congested if an envelope needs longer than this to pass it. */
const BACKLOG_US = 500_000;

/** Results of `pass` for an envelope that is dropped or held. */
export const LOST = -1;
export const CUT = -2;
const OVERFLOWED = -3;
export const HELD = -4;

const HEALTHY_LINK: Link = { harms: [] };

/** Salts that derive independent samples from an envelope's random word. */
const DELAY = 1;
const LOSS = 2;
const DUPLICATE = 3;
const EXTRA = 4;
/** Maximum delay of a duplicated user request, which models a double tap or a client retry. */
const MAX_RESEND_US = 2_000_000;

/**
 * Models latency, loss and duplication between nodes.
 *
 * Each random sample is keyed by sender, receiver, message kind, request, second and fault. Adding an unrelated node or
 * fault therefore does not change it.
 */
export class Network {
  /** Sparse: only links that have had a fault exist, because 1,000 clusters have a million links. */
  readonly links: (Link | undefined)[];
  /** The link states of each active fault. */
  readonly laid = new Map<ArmedFault, AppliedFaults>();
  /** Output of `pass`: the delay of the duplicate, or −1 if there is none. */
  secondUs = -1;
  /** The part of the last `pass`'s delay that is due to limited bandwidth. */
  queuedUs = 0;
  /** Output of `pass` when it returns `HELD`: the fault that holds the envelope. */
  holder: LinkFaultState | null = null;
  private readonly clusters: number;
  private readonly regions: number;
  private readonly fixedUs: Float64Array;
  private readonly scaleUs: Float64Array;
  private readonly lossPpm: number;
  private readonly duplicatePpm: number;
  /** True if envelopes can be lost or duplicated even without faults. */
  private readonly isLossy: boolean;
  private readonly root: number;

  constructor(network: ResolvedNetwork, clusters: number, root: number) {
    this.clusters = clusters;
    this.regions = network.oneWayP95Us.length;
    this.root = root;
    this.lossPpm = network.lossPpm;
    this.duplicatePpm = network.duplicatePpm;
    this.isLossy = network.lossPpm > 0 || network.duplicatePpm > 0;
    this.fixedUs = new Float64Array(this.regions * this.regions);
    this.scaleUs = new Float64Array(this.regions * this.regions);
    this.setLatencies(network.oneWayP95Us, network.fixedPpm);
    this.links = new Array<Link | undefined>(clusters * clusters);
  }

  /** Sets the latencies between regions. Envelopes that are already in flight keep their arrival times. */
  setLatencies(oneWayP95Us: ResolvedNetwork['oneWayP95Us'], fixedPpm: number): void {
    oneWayP95Us.flat().forEach((p95Us, i) => {
      this.fixedUs[i] = Math.floor((p95Us * fixedPpm) / 1_000_000);
      this.scaleUs[i] = p95Us - this.fixedUs[i];
    });
  }

  link(fromCluster: number, toCluster: number): Link {
    return this.links[fromCluster * this.clusters + toCluster] ?? HEALTHY_LINK;
  }

  linkToHarm(fromCluster: number, toCluster: number): Link {
    return (this.links[fromCluster * this.clusters + toCluster] ??= { harms: [] });
  }

  /** Returns true if envelopes on this link are subject only to normal latency. */
  isClear(link: Link): boolean {
    return link.harms.length === 0 && !this.isLossy;
  }

  /** Returns the 32-bit word from which all random samples for an envelope derive. */
  wordOf(envelope: Envelope, fromKey: number, toKey: number, originKey: number, nowUs: number): number {
    let word = mixWord(mixWord(this.root, fromKey), toKey);
    word = mixWord(mixWord(word, envelope.kind), originKey);
    word = mixInteger(mixWord(word, envelope.originBoot), envelope.n);
    // Mix in the current second, so that a retransmission does not always share the original's fate.
    return mixInteger(mixWord(word, envelope.attempt), Math.floor(nowUs / 1_000_000));
  }

  leastDelayUs(fromRegion: number, toRegion: number): number {
    return this.fixedUs[fromRegion * this.regions + toRegion];
  }

  delayUs(fromRegion: number, toRegion: number, word: number): number {
    const i = fromRegion * this.regions + toRegion;
    const exponential = valueAtQuantile(EXPONENTIAL_PPM, mixWord(word, DELAY) >>> 0);
    return this.fixedUs[i] + Math.floor((this.scaleUs[i] * exponential) / EXPONENTIAL_P95_PPM);
  }

  /**
   * Applies a link's faults to an envelope. Returns its delay after `enterUs`, or `LOST`, `CUT`, `OVERFLOWED` or
   * `HELD`. `usualUs` and `secondUsualUs` are the fault-free delays of the envelope and of a possible duplicate.
   * `sizeBytes` includes referenced blobs.
   */
  pass(
    link: Link,
    envelope: Envelope,
    word: number,
    enterUs: number,
    sizeBytes: number,
    usualUs: number,
    secondUsualUs: number,
  ): number {
    const { kind, from, to } = envelope;
    this.secondUs = -1;
    this.queuedUs = 0;
    const fate = this.fateOn(link, envelope, word);
    if (fate < 0) return fate;
    let addedUs = 0;
    let wayUs = usualUs;
    let secondWayUs = secondUsualUs;
    let isDoubled = hits(word, DUPLICATE, this.duplicatePpm);
    for (const fault of link.harms) {
      if (fault.act < LIMITS || !fault.concerns(kind, from, to)) continue;
      const { armed } = fault;
      switch (fault.act) {
        case LIMITS: {
          armed.affected++;
          const queuedUs = queue(fault, enterUs + addedUs, sizeBytes);
          if (queuedUs < 0) {
            armed.overflowedUs = enterUs;
            return OVERFLOWED;
          }
          if (queuedUs > BACKLOG_US) armed.congestedUs = Math.max(armed.congestedUs, fault.busyUntilUs);
          addedUs += queuedUs;
          this.queuedUs += queuedUs;
          continue;
        }
        case DELAYS:
        case REORDERS:
          if (!hits(word, armed.key, fault.ppm)) continue;
          armed.affected++;
          addedUs += valueAtQuantile(fault.addUs, mixWord(mixWord(word, armed.key), EXTRA) >>> 0);
          continue;
        case SLOWS:
          armed.affected++;
          wayUs = Math.floor((wayUs * fault.ppm) / 1_000_000);
          secondWayUs = Math.floor((secondWayUs * fault.ppm) / 1_000_000);
          continue;
        case DUPLICATES:
          if (!hits(word, armed.key, fault.ppm)) continue;
          armed.affected++;
          isDoubled = true;
      }
    }
    if (isDoubled) this.secondUs = addedUs + secondWayUs;
    return addedUs + wayUs;
  }

  /** Returns the extra delay of the duplicate of a user's message, or −1 if it is not duplicated. */
  secondOfPersonUs(word: number): number {
    if (!hits(word, DUPLICATE, this.duplicatePpm)) return -1;
    return Math.floor(((mixWord(word, EXTRA) >>> 0) * MAX_RESEND_US) / 4294967296);
  }

  heldSlots(): number[] {
    return [...this.laid.values()].flatMap((laid) =>
      laid.flatMap(([, { held }]) => held.map(({ slot }) => slot)),
    );
  }

  /** Returns a negative drop code, or 0 if the envelope passes. Every fault that would drop the envelope counts it as affected. */
  private fateOn(link: Link, { kind, from, to }: Envelope, word: number): number {
    let fate = 0;
    for (const fault of link.harms) {
      if (fault.act > LOSES || !fault.concerns(kind, from, to)) continue;
      if (fault.act === CUTS) fate = CUT;
      else if (fate === CUT || !hits(word, fault.armed.key, fault.ppm)) continue;
      else fate = LOST;
      fault.armed.affected++;
    }
    if (fate < 0) return fate;
    if (hits(word, LOSS, this.lossPpm)) return LOST;
    for (const fault of link.harms) {
      if (fault.act !== HOLDS || !fault.concerns(kind, from, to)) continue;
      fault.armed.affected++;
      this.holder = fault;
      return fault.held.length < MAX_HELD ? HELD : OVERFLOWED;
    }
    return 0;
  }
}

/** Queues an envelope on a bandwidth-limited link. Returns its delay, or −1 if the queue is full. */
function queue(fault: LinkFaultState, enterUs: number, sizeBytes: number): number {
  const waitUs = Math.max(0, fault.busyUntilUs - enterUs);
  const queuedBytes = Math.ceil((waitUs * fault.bytesPerSecond) / 1_000_000);
  if (waitUs > 0 && queuedBytes + sizeBytes > fault.queueBytes) return -1;
  fault.busyUntilUs = enterUs + waitUs + Math.ceil((sizeBytes * 1_000_000) / fault.bytesPerSecond);
  return fault.busyUntilUs - enterUs;
}

function hits(word: number, salt: number, ppm: number): boolean {
  if (ppm === 0) return false;
  return ((mixWord(word, salt) >>> 0) * 1_000_000) / 4294967296 < ppm;
}
