import type { Peer } from '../kernel/peers.ts';
import type { Candidate } from '../schema/kinds.ts';
import type { Targets } from './breaker.ts';
import type { LastTurn } from './history.ts';

/** A caller's estimate of when a compute node would complete one more request (R3-4). */
export interface Estimate {
  readonly candidate: Candidate;
  /** The time until a slot is free. */
  readonly waitUs: number;
  /** The duration of an average job on the idle node, and at the node's load. */
  readonly idleUs: number;
  readonly serviceUs: number;
  /** The wait, the duration less what a cached prefix saves, and the round trip. */
  readonly completionUs: number;
  /** The completion time, raised for the caller's own work in flight at the node. Routing minimises it. */
  readonly costUs: number;
  /** The most that other callers' jobs add to the cost. */
  readonly othersCostUs: number;
}

/** The caller's own knowledge, which is newer than the nodes' reports. */
export interface Observations {
  /** The caller's number of in-flight requests per peer. */
  readonly inFlight: ReadonlyMap<Peer, number>;
  /** The prompt tokens of its streams that have had no first piece yet, per peer. */
  readonly unread: ReadonlyMap<Peer, number>;
  /** The last turn of the request's conversation, or null. */
  readonly turn: LastTurn | null;
  readonly targets: Targets;
  readonly monoUs: number;
  /** The service time to assume if no candidate reports one. */
  readonly unknownServiceUs?: number;
}

export const UNKNOWN_SERVICE_US = 1_000_000;
/** At this age of a report, the jobs of other callers count half. */
const LOAD_HALF_LIFE_US = 10_000_000;
/** Nodes do not report their service time when idle. A batch of this many jobs is assumed to double it. */
const DOUBLING_BATCH = 32;
/** This many jobs in flight, or this many unread prompt tokens, double a node's cost. `bench routing` chose the values. */
const DOUBLING_JOBS = 16;
const DOUBLING_TOKENS = 2_000;

/** Estimates every candidate. A node that reports no service time counts as the fastest, so that it gets measured. */
export function estimateAll(candidates: readonly Candidate[], caller: Observations): Estimate[] {
  let fastestUs = Infinity;
  for (const { load } of candidates) fastestUs = Math.min(fastestUs, load.serviceUs || Infinity);
  return candidates.map((candidate) => estimate(candidate, fastestUs, caller));
}

function estimate(candidate: Candidate, fastestUs: number, caller: Observations): Estimate {
  const { peer, load, ageUs } = candidate;
  const target = caller.targets.get(peer);
  const own = caller.inFlight.get(peer) ?? 0;
  const sinceUs = caller.monoUs - ageUs;
  const ownChange =
    target === undefined ? 0 : countAfter(target.sentUs, sinceUs) - countAfter(target.endedUs, sinceUs);
  const ofOthers = Math.max(0, load.running + load.queued + ownChange - own);
  // The decay is hyperbolic, because division is deterministic across engines and `Math.exp` is not.
  const jobs = own + (ofOthers * LOAD_HALF_LIFE_US) / (LOAD_HALF_LIFE_US + ageUs);
  const slots = Math.max(1, load.slots);

  const isTrial = load.serviceUs === 0 && fastestUs < Infinity;
  const serviceUs = isTrial
    ? 0.9 * fastestUs
    : load.serviceUs || (caller.unknownServiceUs ?? UNKNOWN_SERVICE_US);
  const idleUs = serviceUs / (1 + Math.min(load.running, slots - 1) / DOUBLING_BATCH);
  const waitUs = (Math.max(0, jobs - slots + 1) * serviceUs) / slots;
  const runUs = caller.turn?.peer === peer ? serviceUs * (1 - caller.turn.savedPpm / 1_000_000) : serviceUs;
  const rttUs = target?.rttUs ?? 0;
  // Jobs that run together slow each other down. A node with one slot only makes them wait.
  const sharedUs = slots === 1 ? 0 : runUs;
  // Filling one small node before its equals would gain nothing, and its crash would exhaust the retry budget.
  const doublingJobs = Math.min(DOUBLING_JOBS, slots);
  const work = own / doublingJobs + (caller.unread.get(peer) ?? 0) / DOUBLING_TOKENS;
  return {
    candidate,
    waitUs,
    idleUs,
    serviceUs,
    completionUs: waitUs + runUs + rttUs,
    // Only requests update the round trip, so one slow exchange could otherwise keep a node from ever being measured.
    costUs: waitUs + runUs + sharedUs * work + (isTrial ? 0 : rttUs),
    othersCostUs: sharedUs * Math.min(1, (jobs - own) / doublingJobs),
  };
}

function countAfter(timesUs: readonly number[], afterUs: number): number {
  let from = timesUs.length;
  while (from > 0 && timesUs[from - 1] > afterUs) from--;
  return timesUs.length - from;
}

/** Returns the completion time to beat for being "clearly sooner" (R3-6). The margin absorbs the noise of estimates. */
export function clearlySoonerUs(completionUs: number): number {
  return 0.85 * completionUs - 10_000;
}
