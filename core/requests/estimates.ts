import type { Peer } from '../kernel/peers.ts';
import type { Candidate } from '../schema/kinds.ts';
import type { Targets } from './breaker.ts';

/** A caller's estimate of when a compute node would complete one more request (R3-4). */
export interface Estimate {
  readonly candidate: Candidate;
  /** The time until a slot is free. */
  readonly waitUs: number;
  /** The duration of the job at the node's load. */
  readonly serviceUs: number;
  /** Both of them, and the round trip. */
  readonly completionUs: number;
}

/** The caller's own knowledge, which is newer than the nodes' reports. */
export interface Observations {
  /** The caller's number of in-flight requests per peer. */
  readonly inFlight: ReadonlyMap<Peer, number>;
  readonly targets: Targets;
  readonly monoUs: number;
  /** The service time to assume if no candidate reports one. */
  readonly unknownServiceUs?: number;
}

export const UNKNOWN_SERVICE_US = 1_000_000;
/** At this age of a report, the jobs of other callers count half. */
const LOAD_HALF_LIFE_US = 10_000_000;
/** The relative cost of joining a full batch, whose other jobs slow down too. */
const CROWDING = 0.25;
/** The assumed slowdown from an empty batch to a full one, for jobs that the report does not include yet. */
const UNREPORTED_SLOWDOWN = 0.5;

/** Estimates every candidate. A node that reports no service time counts as the fastest, so that it gets measured. */
export function estimateAll(candidates: readonly Candidate[], caller: Observations): Estimate[] {
  let fastestUs = Infinity;
  for (const { load } of candidates) fastestUs = Math.min(fastestUs, load.serviceUs || Infinity);
  const unknownUs =
    fastestUs === Infinity ? (caller.unknownServiceUs ?? UNKNOWN_SERVICE_US) : 0.9 * fastestUs;
  return candidates.map((candidate) => estimate(candidate, candidate.load.serviceUs || unknownUs, caller));
}

function estimate(candidate: Candidate, reportedUs: number, caller: Observations): Estimate {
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
  const batch = Math.min(jobs, slots - 1);
  const unreported = Math.max(0, batch - load.running);
  const waitUs = ((jobs - batch) * reportedUs) / slots;
  const serviceUs = reportedUs * (1 + (CROWDING * batch + UNREPORTED_SLOWDOWN * unreported) / slots);
  return { candidate, waitUs, serviceUs, completionUs: waitUs + serviceUs + (target?.rttUs ?? 0) };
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
