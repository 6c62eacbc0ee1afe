import { KINDS, NETWORK_KINDS } from '../../core/node/protocol.ts';
import { REFUSALS } from '../../core/base/refusals.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Fate } from '../world/world.ts';

/** Envelope counters for a run, excluding device traffic. */
export interface EnvelopeCounts {
  /** Indexed by message kind. */
  readonly sent: Float64Array;
  readonly handled: Float64Array;
  readonly dropped: Record<Fate, number>;
  duplicated: number;
  /** Envelopes that nodes rejected during earlier boots, indexed by reason (see `REFUSALS`). */
  readonly refused: Float64Array;
  readonly clusters: number;
  /** `traffic` counts envelopes between nodes, and `untransmitted` those never transmitted. Index: `from * clusters + to`. */
  readonly traffic: Float64Array;
  readonly untransmitted: Float64Array;
}

export function createEnvelopeCounts(scenario: ResolvedScenario): EnvelopeCounts {
  const clusters = scenario.clusters.length;
  return {
    sent: new Float64Array(KINDS.length),
    handled: new Float64Array(KINDS.length),
    dropped: {
      cut: 0,
      lost: 0,
      'queue full': 0,
      down: 0,
      'inbox full': 0,
      'other version': 0,
      forged: 0,
      withheld: 0,
      'buffer full': 0,
      damaged: 0,
    },
    duplicated: 0,
    refused: new Float64Array(REFUSALS.length),
    clusters,
    traffic: new Float64Array(clusters * clusters),
    untransmitted: new Float64Array(clusters * clusters),
  };
}

export function countTraffic(
  counts: Float64Array,
  { clusters }: EnvelopeCounts,
  from: number,
  to: number,
): void {
  counts[from * clusters + to]++;
}

/** Adds a node's rejection counts from a boot that has ended. */
export function countRefused({ refused }: EnvelopeCounts, refusals: readonly number[]): void {
  for (let i = 0; i < refusals.length; i++) refused[i] += refusals[i];
}

/** Undelivered envelopes, counted by inspecting the queues and independently of `EnvelopeCounts`. */
export interface PendingCounts {
  /** In transit, or queued on a bandwidth-limited link. */
  travelling: number;
  /** Held by a fault. */
  held: number;
  /** In the inbox of a busy node. */
  waiting: number;
}

/**
 * Returns the number of envelopes that were sent or duplicated but are not handled, dropped or pending. It must be 0
 * between events. A negative result means that an envelope was counted twice.
 */
export function countMissing(
  { sent, handled, dropped, duplicated }: EnvelopeCounts,
  census: PendingCounts,
): number {
  const begun = sumOverNetwork(sent) + duplicated;
  const ended = sumOverNetwork(handled) + sumOf(Object.values(dropped));
  return begun - ended - census.travelling - census.held - census.waiting;
}

function sumOverNetwork(byKind: ArrayLike<number>): number {
  let sum = 0;
  for (const { kind } of NETWORK_KINDS) sum += byKind[kind];
  return sum;
}

function sumOf(counts: ArrayLike<number>): number {
  let sum = 0;
  for (let i = 0; i < counts.length; i++) sum += counts[i];
  return sum;
}
