import type { Peer } from '../kernel/peers.ts';
import { drawBelow, type RandomState } from '../kernel/rng.ts';
import { MAX_REJECTED, type Candidate, type RejectedCandidate } from '../schema/kinds.ts';
import type { Parameters } from '../schema/parameters.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { findEjected } from './breaker.ts';
import { clearlySoonerUs, estimateAll, type Estimate, type Observations } from './estimates.ts';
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
  REJECTED_PRICE,
  REJECTED_UNSETTLED,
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

/** The candidates that passed the filters, and the reasons why others were rejected (R5.3-1). */
export interface Shortlist {
  readonly eligible: readonly Estimate[];
  readonly rejected: readonly RejectedCandidate[];
}

export interface CallerState extends Observations {
  readonly cluster: string;
  readonly tried: readonly Peer[];
  readonly parameters: Parameters;
  /** The request's priority; null if the cluster has no billing. */
  readonly priority?: Priority | null;
}

/** Applies the hard filters (R3-4), and estimates the nodes that pass. It reads only its arguments. */
export function filterCandidates(
  spec: RequestSpec,
  requiredMemoryBytes: number,
  candidates: readonly Candidate[],
  asker: CallerState,
): Shortlist {
  const { cluster, tried, targets, monoUs, parameters, priority = null } = asker;
  const rejected: RejectedCandidate[] = [];
  let eligible: Candidate[] = [];
  // Hot path: an indexed loop avoids allocating a closure.
  for (let i = 0; i < candidates.length; i++) {
    const candidate = candidates[i];
    if (tried.includes(candidate.peer)) continue;
    const reason = findRejection(spec, requiredMemoryBytes, candidate);
    const isFullForOthers = reason === REJECTED_BUSY && mayDisplace(priority, candidate.load.queued);
    if (reason === REJECTED_NONE || isFullForOthers) eligible.push(candidate);
    else if (rejected.length < MAX_REJECTED) rejected.push({ peer: candidate.peer, cluster, reason });
  }
  const ejected = findEjected(eligible, targets, monoUs, parameters);
  if (ejected.length > 0) {
    eligible = eligible.filter((candidate) => !ejected.includes(candidate));
    for (const { peer } of ejected) rejected.push({ peer, cluster, reason: REJECTED_EJECTED });
  }
  if (check !== null) assertEjections(ejected, eligible, targets, monoUs, parameters);
  return { eligible: estimateAll(eligible, asker), rejected };
}

/**
 * Chooses the node with the lowest cost (R3-4). The first eligible of the `preferred` peers wins, unless that node is
 * clearly better.
 *
 * Other callers' jobs count with a random weight, and ties are broken at random. All callers read the same reports, so
 * they would otherwise all choose the same node until its next heartbeat.
 */
export function chooseNode(
  eligible: readonly Estimate[],
  preferred: readonly Peer[],
  random: RandomState,
): Estimate {
  if (eligible.length === 1) return eligible[0];
  const costsUs = eligible.map(({ costUs, othersCostUs }) =>
    othersCostUs === 0 ? costUs : costUs + (othersCostUs * (1 + drawBelow(random, 1_000))) / 1_000,
  );
  const leastUs = Math.min(...costsUs);
  for (const peer of preferred) {
    const at = eligible.findIndex(({ candidate }) => candidate.peer === peer);
    if (at >= 0 && leastUs >= clearlySoonerUs(costsUs[at])) return eligible[at];
  }
  const best = eligible.filter((_, i) => costsUs[i] === leastUs);
  return best[drawBelow(random, best.length)];
}

/** The first filter that a candidate fails, or REJECTED_NONE. */
export function findRejection(
  spec: Pick<RequestSpec, 'allowedRegions' | 'minTrust'>,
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

/** Reasons for which another cluster refuses a request even though its region is allowed. */
const BORDER_REASONS = [
  REJECTED_DEBT,
  REJECTED_UNPEERED,
  REJECTED_UNEXPORTED,
  REJECTED_CROSSED,
  REJECTED_PRICE,
  REJECTED_UNSETTLED,
];

/** Describes other clusters' refusals, for clients that do not show the list of rejections. Empty if there were none. */
export function describeBorderRefusal(rejected: readonly RejectedCandidate[]): Reason {
  const found = rejected.find(({ reason }) => BORDER_REASONS.includes(reason));
  return found === undefined ? '' : because('refused-abroad', because(REJECTION_CODES[found.reason]));
}

/** Returns the error code of the rejection that came closest to success, which is the most useful one to the user. */
export function errorOfRejections(rejected: readonly RejectedCandidate[]): ErrorCode {
  const has = (...reasons: RejectionReason[]): boolean =>
    rejected.some(({ reason }) => reasons.includes(reason));
  if (has(REJECTED_BUSY, REJECTED_DRAINING, REJECTED_PEERING_LIMIT, REJECTED_NOT_SOONER)) return OVERLOADED;
  if (has(REJECTED_RATE_LIMIT, REJECTED_AGENT_LIMIT, REJECTED_PRICE)) return OVERLOADED;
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

/** Derives a rejection reason from the error code, for a peer that gave none. */
export function rejectionOfCode(code: ErrorCode): RejectionReason {
  switch (code) {
    case OVERLOADED:
      return REJECTED_BUSY;
    case NO_ELIGIBLE_NODE:
      return REJECTED_INELIGIBLE;
    case CLUSTER_UNREACHABLE:
      return REJECTED_UNREACHABLE;
    case TRUST_TOO_LOW:
      return REJECTED_TRUST;
    default:
      return REJECTED_REFUSED;
  }
}
