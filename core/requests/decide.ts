import type { Peer } from '../kernel/peers.ts';
import { drawBelow, type RandomState } from '../kernel/rng.ts';
import { MAX_REJECTED, type Candidate, type RejectedCandidate } from '../schema/kinds.ts';
import type { Parameters } from '../schema/parameters.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { findEjected, type Targets } from './breaker.ts';
import type { Router } from './router.ts';
import {
  REJECTION_CODES,
  CLUSTER_UNREACHABLE,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  OVERLOADED,
  REJECTED_ACCELERATOR,
  REJECTED_AGENT_LIMIT,
  REJECTED_BUSY,
  REJECTED_CROSSED,
  REJECTED_DEBT,
  REJECTED_DRAINING,
  REJECTED_EJECTED,
  REJECTED_INELIGIBLE,
  REJECTED_MEMORY,
  REJECTED_MODEL,
  REJECTED_NONE,
  REJECTED_NOT_SOONER,
  REJECTED_PEERING_LIMIT,
  REJECTED_RATE_LIMIT,
  REJECTED_PODS,
  REJECTED_REFUSED,
  REJECTED_REGION,
  REJECTED_SILENT,
  REJECTED_TRUST,
  REJECTED_UNEXPORTED,
  REJECTED_UNPEERED,
  REJECTED_UNREACHABLE,
  REJECTED_UPSTREAM,
  TRUST_TOO_LOW,
  type ErrorCode,
  type RejectionReason,
} from '../schema/outcomes.ts';
import { mayDisplace, type Priority } from '../schema/priority.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { because, type Reason } from '../wording/reason.ts';
import { check } from '../kernel/check.ts';
import { assertEjections } from './assertions.ts';

/** The chosen node, and the reasons why others were rejected (R5.3-1). */
export interface Decision {
  readonly chosen: Candidate | null;
  /** The candidates that passed the filters. */
  readonly eligible: readonly Candidate[];
  readonly struck: readonly RejectedCandidate[];
}

export interface CallerState {
  readonly cluster: string;
  readonly tried: readonly Peer[];
  /** The caller's number of in-flight requests per peer. */
  readonly inFlight: ReadonlyMap<Peer, number>;
  readonly targets: Targets;
  readonly monoUs: number;
  readonly parameters: Parameters;
  /** The request's priority; null if the cluster has no billing. */
  readonly priority?: Priority | null;
}

/**
 * Chooses a node: hard filters first, then power-of-two-choices on the expected wait (R3-4), unless a simulation
 * supplies `route`. It reads only its arguments.
 */
export function decide(
  spec: RequestSpec,
  requiredMemoryBytes: number,
  candidates: readonly Candidate[],
  asker: CallerState,
  random: RandomState,
  route?: Router,
): Decision {
  const { cluster, tried, targets, monoUs, parameters, priority = null } = asker;
  const struck: RejectedCandidate[] = [];
  let eligible: Candidate[] = [];
  // Hot path: an indexed loop avoids allocating a closure.
  for (let i = 0; i < candidates.length; i++) {
    const candidate = candidates[i];
    if (tried.includes(candidate.peer)) continue;
    const reason = findRejection(spec, requiredMemoryBytes, candidate);
    const isFullForOthers = reason === REJECTED_BUSY && mayDisplace(priority, candidate.load.queued);
    if (reason === REJECTED_NONE || isFullForOthers) eligible.push(candidate);
    else if (struck.length < MAX_REJECTED) struck.push({ peer: candidate.peer, cluster, reason });
  }
  const ejected = findEjected(eligible, targets, monoUs, parameters);
  if (ejected.length > 0) {
    eligible = eligible.filter((candidate) => !ejected.includes(candidate));
    for (const { peer } of ejected) struck.push({ peer, cluster, reason: REJECTED_EJECTED });
  }
  if (check !== null) assertEjections(ejected, eligible, targets, monoUs, parameters);
  if (eligible.length === 0) return { chosen: null, eligible, struck };
  if (route !== undefined)
    return { chosen: eligible[route(spec, eligible, asker, random)], eligible, struck };
  const first = eligible[drawBelow(random, eligible.length)];
  const second = eligible[drawBelow(random, eligible.length)];
  return { chosen: waitAt(asker, second) < waitAt(asker, first) ? second : first, eligible, struck };
}

function waitAt({ inFlight, targets }: CallerState, candidate: Candidate): number {
  const { peer } = candidate;
  return expectedWaitUs(candidate, inFlight.get(peer) ?? 0, targets.get(peer)?.rttUs ?? 0);
}

/** The first filter that a candidate fails, or REJECTED_NONE. */
export function findRejection(
  spec: RequestSpec,
  requiredMemoryBytes: number,
  candidate: Candidate,
): RejectionReason {
  if (!isRegionAllowed(spec.allowedRegions, candidate.region)) return REJECTED_REGION;
  if (candidate.trust < spec.minTrust) return REJECTED_TRUST;
  if (candidate.gpuMemoryBytes < requiredMemoryBytes) return REJECTED_MEMORY;
  if (!candidate.isOffered) return REJECTED_MODEL;
  if (candidate.load.draining) return REJECTED_DRAINING;
  if (candidate.load.room === 0) return REJECTED_BUSY;
  return REJECTED_NONE;
}

/** At this age, a reported queue length counts half. */
const LOAD_HALF_LIFE_US = 2_000_000;
/** The assumed job duration for a node that has not served a job yet. */
export const UNKNOWN_SERVICE_US = 1_000_000;

/** Returns (own in-flight requests + reported jobs, decayed by age) × service time / slots + round trip (R3-4). */
export function expectedWaitUs(candidate: Candidate, ownInFlight: number, rttUs: number): number {
  const { load, ageUs } = candidate;
  const reported = load.running + load.queued;
  // The decay is hyperbolic, because division is deterministic across engines and `Math.exp` is not.
  const decayed = (reported * LOAD_HALF_LIFE_US) / (LOAD_HALF_LIFE_US + ageUs);
  const serviceUs = load.serviceUs === 0 ? UNKNOWN_SERVICE_US : load.serviceUs;
  return ((ownInFlight + decayed) * serviceUs) / Math.max(1, load.slots) + rttUs;
}

/** Reasons for which another cluster refuses a request even though its region is allowed. */
const BORDER_REASONS = [REJECTED_DEBT, REJECTED_UNPEERED, REJECTED_UNEXPORTED, REJECTED_CROSSED];

/** Describes other clusters' refusals, for clients that do not show the list of rejections. Empty if there were none. */
export function describeBorderRefusal(struck: readonly RejectedCandidate[]): Reason {
  const found = struck.find(({ reason }) => BORDER_REASONS.includes(reason));
  return found === undefined ? '' : because('refused-abroad', because(REJECTION_CODES[found.reason]));
}

/** Returns the error code of the rejection that came closest to success, which is the most useful one to the user. */
export function errorOfRejections(struck: readonly RejectedCandidate[]): ErrorCode {
  const has = (...reasons: RejectionReason[]): boolean =>
    struck.some(({ reason }) => reasons.includes(reason));
  if (has(REJECTED_BUSY, REJECTED_DRAINING, REJECTED_PEERING_LIMIT, REJECTED_NOT_SOONER)) return OVERLOADED;
  if (has(REJECTED_RATE_LIMIT, REJECTED_AGENT_LIMIT)) return OVERLOADED;
  if (has(REJECTED_UNREACHABLE)) return CLUSTER_UNREACHABLE;
  if (has(REJECTED_SILENT, REJECTED_REFUSED, REJECTED_ACCELERATOR, REJECTED_EJECTED)) return NO_CAPABLE_NODE;
  if (has(REJECTED_TRUST)) return TRUST_TOO_LOW;
  if (
    has(
      REJECTED_REGION,
      REJECTED_MEMORY,
      REJECTED_UPSTREAM,
      REJECTED_INELIGIBLE,
      REJECTED_PODS,
      ...BORDER_REASONS,
    )
  )
    return NO_ELIGIBLE_NODE;
  return NO_CAPABLE_NODE;
}
