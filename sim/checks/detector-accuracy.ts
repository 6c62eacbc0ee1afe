import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { CUTS } from '../base/link-fault-state.ts';
import type { Machine } from '../world/machine.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { ActualState } from '../scenario/expect/resolved-expectations.ts';
import type { Watcher, World } from '../world/world.ts';
import { quantileOfSorted } from '../../core/kernel/quantile.ts';

/** Time allowed for news of a restarted member to spread. */
const GOSSIP_US = 1_000_000;

/** Delay percentiles in ms. They are null if there are no samples. */
export interface Delays {
  /** Number of samples. */
  readonly count: number;
  /** Median, in ms. */
  readonly p50: number | null;
  /** 99th percentile, in ms. */
  readonly p99: number | null;
}

/**
 * Counts of members declared dead, by their true state:
 * - `rightly`: down, paused, or restarted less than a second ago.
 * - `cut-off`: running, but behind a network partition.
 * - `falsely`: running and reachable.
 */
type Deaths = Record<ActualState, number>;

/** Accuracy and speed of the failure detector. */
export interface MembershipReport {
  /** Number of times that a member began to suspect another. */
  readonly suspected: number;
  /** Number of times that a member refuted a suspicion about itself. */
  readonly refuted: number;
  /** Number of times that a member declared another dead, by that node's true state. */
  readonly dead: Readonly<Deaths>;
  /** Number of times that a member saw another leave. */
  readonly left: number;
  /** Number of times that a ready node went down. */
  readonly crashes: number;
  /** Time from a crash until a member first suspected the node, if it was still down. */
  readonly suspicionMs: Delays;
  /** Time from a crash until a member first declared the node dead, if it was still down. */
  readonly deathMs: Delays;
}

/** Counts of discovery events at index nodes and bridges. */
export interface DiscoveryReport {
  /** Directory entries added, summed over all index nodes. */
  readonly joined: number;
  /** Directory entries removed. */
  readonly removed: number;
  /** Nodes quarantined for publishing two different manifests with the same version. */
  readonly quarantined: number;
  /** Bridge sessions established. */
  readonly sessionsUp: number;
  /** Bridge sessions lost. */
  readonly sessionsDown: number;
  /** Clusters discovered, summed over all bridges. */
  readonly clusters: number;
  /** Number of times that a circuit breaker ejected a peer after repeated failures. */
  readonly ejected: number;
}

interface Crash {
  readonly atUs: number;
  isSuspected: boolean;
  isGivenUp: boolean;
}

/** Compares the failure detector's reports with the true state of the nodes. */
export class DetectorAccuracy implements Watcher {
  private readonly counts = new Float64Array(kinds.NOTES.length);
  /** Number of times that a member declared another dead, by that node's true state. */
  readonly dead: Deaths = { rightly: 0, 'cut-off': 0, falsely: 0 };
  /** The latest crash of each node, by name. */
  private readonly crashed = new Map<string, Crash>();
  private readonly readySinceUs = new Map<string, number>();
  private readonly suspicionsUs: number[] = [];
  private readonly deathsUs: number[] = [];
  private crashes = 0;

  onAnnounced(world: World, event: WorldEvent, subject: string): void {
    if (event === 'node.ready') this.readySinceUs.set(subject, world.nowUs);
    // Ignore crashes of nodes that were not ready.
    if (event !== 'node.down' || !this.readySinceUs.delete(subject)) return;
    this.crashes++;
    this.crashed.set(subject, { atUs: world.nowUs, isSuspected: false, isGivenUp: false });
  }

  onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    const { note, chosen } = envelope.body;
    this.counts[note]++;
    if (note !== kinds.NOTE_SUSPECTED && note !== kinds.NOTE_DEAD) return;
    const about = world.machines[chosen];
    if (about === undefined) return;
    const crash = about.isUp ? undefined : this.crashed.get(about.spec.name);
    if (crash !== undefined && !crash.isSuspected) {
      crash.isSuspected = true;
      this.suspicionsUs.push(world.nowUs - crash.atUs);
    }
    if (note === kinds.NOTE_SUSPECTED) return;
    this.dead[this.truthOf(world, world.machines[envelope.from], about)]++;
    if (crash === undefined || crash.isGivenUp) return;
    crash.isGivenUp = true;
    this.deathsUs.push(world.nowUs - crash.atUs);
  }

  private truthOf(world: World, by: Machine, about: Machine): ActualState {
    const sinceUs = this.readySinceUs.get(about.spec.name) ?? Infinity;
    if (about.pauses > 0 || world.nowUs < sinceUs + GOSSIP_US) return 'rightly';
    const isCut = isCutFrom(world, by, about, kinds.PING) || isCutFrom(world, about, by, kinds.ACK);
    return isCut ? 'cut-off' : 'falsely';
  }

  membership(): MembershipReport {
    const { counts, dead, crashes } = this;
    return {
      suspected: counts[kinds.NOTE_SUSPECTED],
      refuted: counts[kinds.NOTE_REFUTED],
      dead: { ...dead },
      left: counts[kinds.NOTE_LEFT],
      crashes,
      suspicionMs: delaysOf(this.suspicionsUs),
      deathMs: delaysOf(this.deathsUs),
    };
  }

  discovery(): DiscoveryReport {
    const { counts } = this;
    return {
      joined: counts[kinds.NOTE_JOINED],
      removed: counts[kinds.NOTE_REMOVED],
      quarantined: counts[kinds.NOTE_QUARANTINED],
      sessionsUp: counts[kinds.NOTE_SESSION_UP],
      sessionsDown: counts[kinds.NOTE_SESSION_DOWN],
      clusters: counts[kinds.NOTE_DISCOVERED],
      ejected: counts[kinds.NOTE_EJECTED],
    };
  }
}

function isCutFrom({ network }: World, from: Machine, to: Machine, kind: number): boolean {
  return network
    .link(from.cluster, to.cluster)
    .harms.some((fault) => fault.act === CUTS && fault.concerns(kind, from.peer, to.peer));
}

/** Computes percentiles by the nearest-rank method. */
function delaysOf(us: readonly number[]): Delays {
  const sorted = [...us].sort((left, right) => left - right);
  const at = (share: number): number | null =>
    sorted.length === 0 ? null : Math.round(quantileOfSorted(sorted, share)! / 1000);
  return { count: sorted.length, p50: at(0.5), p99: at(0.99) };
}
