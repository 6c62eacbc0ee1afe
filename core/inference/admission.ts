/** The reasons for which a compute node refuses a new job, and the refusal itself. */
import type { Now } from '../kernel/time.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { REFUSED, type RUN } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { reply } from '../base/send.ts';
import { findVersion } from '../models/model-host.ts';
import { AGENT_USE, COMPUTE_USE } from '../schema/consent-documents.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import {
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  isRetryable,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  OVERLOADED,
  REJECTED_RATE_LIMIT,
  REJECTED_REGION,
  REJECTED_UPSTREAM,
  TRUST_TOO_LOW,
  type ErrorCode,
} from '../schema/outcomes.ts';
import { isTooLate, type RequestSpec, type Run } from '../schema/request-spec.ts';
import { ownTrust, TRUST_LEVELS } from '../trust/attestation.ts';
import { isStep } from '../schema/agent-plan.ts';
import { MIN_JOB_RETRY_US, type Job } from './jobs.ts';
import { findUpstreamError } from './upstreams.ts';
import { findPodsError } from '../consent/request-validation.ts';
import { minTrustOf, isPermitted, servingOperation } from '../trust/permissions.ts';
import { freeCapacity } from './queue-limits.ts';
import { typicalJobUs } from './service-times.ts';
import { because, type Reason } from '../wording/reason.ts';
import { exceedsPromptShare, type Claim } from '../schema/shares.ts';
import { findJobToShed } from './fair-queue.ts';
import { isLimitedHere, rateLimitDelayUs } from './rate-limit.ts';
import { poolOf } from './slot-pools.ts';
import type { Compute } from './compute.ts';

export interface JobError {
  readonly code: ErrorCode;
  readonly detail: Reason;
  /** The retry delay, if it is not simply the time until a running job ends. */
  readonly afterUs?: number;
  /** The rejection reason, where the error code alone does not identify it. */
  readonly reason?: number;
}

/** Returns the reason to refuse a job, or null. The node repeats the caller's checks and fails closed (R5.3-4). */
export function findReason(node: Node, compute: Compute, now: Now, want: Run, claim: Claim): JobError | null {
  const draining = drainReasonOf(node);
  if (draining !== null) return { code: NOT_READY, detail: draining };
  if (want.timeLeftUs === 0 || isTooLate(want, now))
    return { code: DEADLINE_EXCEEDED, detail: because('deadline-passed') };
  if (!isRegionAllowed(want.allowedRegions, node.config.manifest.region))
    return {
      code: NO_ELIGIBLE_NODE,
      detail: because('compute-region'),
      reason: REJECTED_REGION,
    };

  if (findVersion(node, want.model, now) === null)
    return { code: NO_CAPABLE_NODE, detail: because('model-not-installed') };
  const upstream = findUpstreamError(node.config, want.model, want.allowedRegions, want.pods.length > 0);
  if (upstream !== null) return { code: NO_ELIGIBLE_NODE, detail: upstream, reason: REJECTED_UPSTREAM };

  const level = ownTrust(node, now);
  const minTrust = minTrustOf(want.minTrust, want.pods.length > 0);
  const operation = servingOperation(minTrust);
  if (level < minTrust || !isPermitted(level, operation))
    return { code: TRUST_TOO_LOW, detail: because('compute-trust', operation, TRUST_LEVELS[level]) };

  if (exceedsPromptShare(compute.jobs, claim, want))
    return { code: OVERLOADED, detail: because('share-used') };
  const pool = poolOf(node, compute, want.model);
  if (freeCapacity(node, compute, pool) === 0 && findJobToShed(pool.jobs, claim) === null)
    return { code: OVERLOADED, detail: because('queue-full') };
  const afterUs = isLimitedHere(node, now, want) ? rateLimitDelayUs(node, compute, now) : 0;
  if (afterUs > 0 && findDisplaced(node, compute, now, want, claim) === null)
    return {
      code: OVERLOADED,
      detail: because('peer-rate-limit'),
      afterUs,
      reason: REJECTED_RATE_LIMIT,
    };
  return null;
}

/** Returns a refusal unless the owner of every pod in the request has consented to this use (R6.2-4). */
export function findConsentReason(
  node: Node,
  now: Now,
  { from, origin, attempt }: Envelope,
  want: RequestSpec,
): JobError | null {
  const use = isStep(node, from, attempt) ? AGENT_USE : COMPUTE_USE;
  const detail = findPodsError(node, now, want, origin, use);
  return detail === null ? null : { code: CONSENT_REQUIRED, detail };
}

/** Returns the queued job to evict when the queue is full or the rate limit is reached, or null (R2-5, R2-13). */
export function findDisplaced(node: Node, compute: Compute, now: Now, want: Run, claim: Claim): Job | null {
  const pool = poolOf(node, compute, want.model);
  if (isLimitedHere(node, now, want) && rateLimitDelayUs(node, compute, now) > 0)
    return findJobToShed(pool.jobs, claim, (job) => isLimitedHere(node, now, job.want));
  return freeCapacity(node, compute, pool) === 0 ? findJobToShed(pool.jobs, claim) : null;
}

export function refuse(
  step: Step,
  compute: Compute,
  envelope: Envelope<typeof RUN>,
  { code, detail, afterUs, reason }: JobError,
): void {
  const soonestUs = afterUs ?? roomAfterUs(step.node, compute, envelope.body);
  const retryAfterUs = isRetryable(code) ? Math.max(MIN_JOB_RETRY_US, soonestUs) : 0;
  const { cluster } = step.node.config.manifest;
  const rejected = reason === undefined ? [] : [{ peer: step.node.self, cluster, reason }];
  reply(step, envelope, REFUSED, { code, retryAfterUs, detail, rejected });
}

/** Returns the expected time until a running job of the request's pool ends. */
export function roomAfterUs(node: Node, compute: Compute, { model }: Run): number {
  const { running, slots } = poolOf(node, compute, model);
  return Math.ceil(typicalJobUs(compute.times, Math.max(0, running - 1)) / Math.max(1, slots));
}
