import { NEVER_US, type Now } from '../kernel/time.ts';
import { mark } from '../kernel/marks.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  ANSWER,
  REFUSED,
  WORKING,
  type Answer,
  type Inferred,
  type RUN,
  type INFERRED,
  type UPSTREAM_SLOTS,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { optional, integer, list, record, type Of } from '../kernel/shape.ts';
import { KeepAlives } from '../base/keep-alives.ts';
import { reply } from '../base/send.ts';
import { countJob, findVersion } from '../models/model-host.ts';
import { AGENT_USE, COMPUTE_USE } from '../schema/consent-documents.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import {
  createDuplicateCache,
  findCachedOutcome,
  duplicateCacheShape,
  cacheOutcome,
} from '../base/duplicate-cache.ts';
import {
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  INVALID_REQUEST,
  isRetryable,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_ADMITTED,
  NOT_READY,
  OVERLOADED,
  REJECTED_RATE_LIMIT,
  REJECTED_REGION,
  REJECTED_UPSTREAM,
  STAGE_CLUSTER,
  TRUST_TOO_LOW,
  type ErrorCode,
} from '../schema/outcomes.ts';
import {
  deadlineLimitUs,
  isTooLate,
  pauseLimitUs,
  type RequestSpec,
  type Run,
} from '../schema/request-spec.ts';
import { ownTrust, TRUST_LEVELS } from '../trust/attestation.ts';
import { isStep } from '../schema/agent-plan.ts';
import {
  awaitsLease,
  isSameJob,
  jobShape,
  MIN_JOB_RETRY_US,
  queuePositionFor,
  sendRefusal,
  STOP_AND_DISCARD,
  type Job,
  type StepTerms,
} from './jobs.ts';
import {
  FAILURE_BUSY,
  FAILURE_INVALID,
  FAILURE_OVER_BUDGET,
  FAILURE_TIMED_OUT,
} from '../schema/infer-failures.ts';
import { onConsentAlarm } from './consent-watch.ts';
import { releasePieces, runIdOf } from './job-pieces.ts';
import { findUpstreamError, regionOfModel } from './upstreams.ts';
import { createFetches, applyPodReply } from './pod-context.ts';
import { findPodsError } from '../consent/request-validation.ts';
import { minTrustOf, isPermitted, servingOperation } from '../trust/permissions.ts';
import { freeCapacity, wouldMissDeadline } from './queue-limits.ts';
import { serviceTimesShape, typicalJobUs } from './service-times.ts';
import { countRunning, timeJob } from './load.ts';
import { countTrialJob, isTrialJob, nextTrialJob, startTrialJob } from './trial-jobs.ts';
import { because, type Reason } from '../wording/reason.ts';
import { orderOf } from '../schema/priority.ts';
import { exceedsPromptShare, type Claim } from '../schema/shares.ts';
import { endTurn, findJobToShed, nextTurn } from './fair-queue.ts';
import { isLimitedHere, nextArrivalUs, rateLimitDelayUs } from './rate-limit.ts';
import { startJobs, TOO_SLOW } from './scheduling.ts';
import { poolOf } from './slot-pools.ts';
import { upstreamSlotsBody } from '../schema/device-bodies.ts';
import { MAX_MODELS } from '../schema/manifest.ts';
import { endOrphanedJobs } from './stopping.ts';

/**
 * A compute node. It fills its slots (`slot-pools.ts`) with jobs, by priority and then by fair share (`fair-queue.ts`).
 *
 * This file admits and completes jobs (`jobs.ts`). `scheduling.ts` starts a job once `pod-context.ts` has its pods.
 * While it runs, `job-pieces.ts` streams its output, and `consent-watch.ts` and `stopping.ts` can end it early.
 * `service-times.ts` learns how long jobs take, for admission (`queue-limits.ts`) and heartbeats (`load.ts`).
 * `trial-jobs.ts` tests a new model version that gets too few requests.
 */
export const computeShape = record({
  /** The running jobs in starting order, and then the queued jobs by priority and arrival. */
  jobs: list(jobShape, 4_096),
  nextJob: integer,
  running: integer,
  times: serviceTimesShape,
  /** The integral of `running` over time since the node was last idle, and when `running` last changed. */
  busyUs: integer,
  changedUs: integer,
  /** The mean busy time between the ends of two jobs, and the time of the last end. */
  answerGapUs: integer,
  answeredUs: integer,
  nextWorkingUs: integer,
  /** Recent answers. A duplicate request gets the cached answer and does not run again (R5.3-2). */
  answered: duplicateCacheShape,
  /** The theoretical arrival time of the rate limiter (GCRA) for public inference. */
  evenUs: integer,
  /** The time of the next consent check for running jobs; null while no job uses pods. */
  nextCheckUs: optional(integer),
  upstreamSlots: list(upstreamSlotsBody, MAX_MODELS),
});
export type Compute = Of<typeof computeShape>;

function createCompute(): Compute {
  return {
    jobs: [],
    nextJob: 1,
    running: 0,
    times: [],
    busyUs: 0,
    changedUs: 0,
    answerGapUs: 0,
    answeredUs: 0,
    nextWorkingUs: NEVER_US,
    answered: createDuplicateCache(),
    evenUs: 0,
    nextCheckUs: null,
    upstreamSlots: [],
  };
}

/** The immutable state shared by all compute nodes that have not run a job yet, which saves memory in large runs. */
export const NO_WORK = createCompute();
Object.freeze(NO_WORK.jobs);
Object.freeze(NO_WORK);

function ownCompute(node: Node, compute: Compute): Compute {
  return compute === NO_WORK ? (node.compute = createCompute()) : compute;
}

/** Handles a RUN. `agentTerms` is null unless the request is a step of an agent. */
export function onRun(
  step: Step,
  compute: Compute,
  envelope: Envelope<typeof RUN>,
  agentTerms: StepTerms | null,
): void {
  const { node, now } = step;
  const want = envelope.body;
  if (compute.jobs.some((job) => isSameJob(job, envelope))) {
    reply(step, envelope, WORKING, { by: node.self, ahead: 0 });
    return;
  }
  const known = findCachedOutcome(compute.answered, now, envelope);
  // Only the original caller gets the cached answer. Others get a new run, which is safe: inference has no side
  // effects.
  if (known !== undefined && known.askers.includes(envelope.from)) {
    reply(step, envelope, ANSWER, known.answer!);
    return;
  }
  const claim = { origin: envelope.origin, priority: want.priority ?? null };
  const error =
    findReason(node, compute, now, want, claim) ??
    findConsentReason(node, now, envelope, want) ??
    (agentTerms === null && wouldMissDeadline(node, compute, want, claim) ? TOO_SLOW : null);
  if (error !== null) refuse(step, compute, envelope, error);
  else accept(step, ownCompute(node, compute), envelope, agentTerms);
}

function accept(
  step: Step,
  compute: Compute,
  envelope: Envelope<typeof RUN>,
  agentTerms: StepTerms | null,
): void {
  const { node, now } = step;
  const want = envelope.body;
  const { priority = null } = want;
  const displaced = findDisplaced(node, compute, now, want, { origin: envelope.origin, priority });
  // The rate limiter has already counted the evicted job, so the new job is not counted again.
  const hasTurn = displaced !== null && isLimitedHere(node, now, displaced.want);
  if (isLimitedHere(node, now, want) && !hasTurn) compute.evenUs = nextArrivalUs(node, compute, now);
  if (displaced !== null) displace(step, compute, displaced, orderOf(displaced.priority) > orderOf(priority));

  const ahead = queuePositionFor(compute.jobs, priority);
  compute.jobs.splice(ahead, 0, {
    number: compute.nextJob++,
    asker: envelope.from,
    origin: envelope.origin,
    originBoot: envelope.originBoot,
    n: envelope.n,
    attempt: envelope.attempt,
    callerLostAtUs: now.monoUs + pauseLimitUs(node.config.parameters),
    want,
    acceptedUs: now.monoUs,
    deadlineUs: now.monoUs + Math.min(want.timeLeftUs, deadlineLimitUs(want, node.config.parameters)),
    isStarted: false,
    turn: nextTurn(compute.jobs),
    version: '',
    startedUs: 0,
    busyUsAtStart: 0,
    fetches: createFetches(want),
    priority,
    budgetTokens: agentTerms?.budgetTokens ?? null,
    resultKey: agentTerms?.resultKey ?? null,
    pieces: null,
    withheldFrom: null,
    withheldResult: null,
    stop: null,
  });

  reply(step, envelope, WORKING, { by: node.self, ahead });
  if (compute.nextWorkingUs === NEVER_US)
    compute.nextWorkingUs = now.monoUs + node.config.parameters.workingUs;
  startJobs(step, compute);
}

/** Returns the queued job to evict when the queue is full or the rate limit is reached, or null (R2-5, R2-13). */
function findDisplaced(node: Node, compute: Compute, now: Now, want: Run, claim: Claim): Job | null {
  const pool = poolOf(node, compute, want.model);
  if (isLimitedHere(node, now, want) && rateLimitDelayUs(node, compute, now) > 0)
    return findJobToShed(pool.jobs, claim, (job) => isLimitedHere(node, now, job.want));
  return freeCapacity(node, compute, pool) === 0 ? findJobToShed(pool.jobs, claim) : null;
}

/** Evicts a queued job with OVERLOADED, so that its caller retries elsewhere or later. */
function displace(step: Step, compute: Compute, job: Job, isOutranked: boolean): void {
  mark('job-displaced');
  compute.jobs.splice(compute.jobs.indexOf(job), 1);
  const afterUs = Math.max(MIN_JOB_RETRY_US, roomAfterUs(step.node, compute, job.want));
  sendRefusal(step, job, OVERLOADED, afterUs, because(isOutranked ? 'queue-outranked' : 'queue-shared'));
}

export function onUpstreamSlots(
  step: Step,
  compute: Compute,
  { body }: Envelope<typeof UPSTREAM_SLOTS>,
): void {
  const own = ownCompute(step.node, compute);
  own.upstreamSlots = [...own.upstreamSlots.filter(({ model }) => model !== body.model), body];
  startJobs(step, own);
}

/** A model that has read no token of a prompt after this long is considered hung. */
const HUNG_US = 10_000_000;

export function onInferred(step: Step, compute: Compute, envelope: Envelope<typeof INFERRED>): void {
  const { node, now } = step;
  const job = compute.jobs.find(({ isStarted, number }) => isStarted && number === envelope.n);
  if (envelope.originBoot !== node.bootCount || job === undefined) countRefusal(node, REFUSAL_LATE);
  else if (job.stop !== STOP_AND_DISCARD && awaitsLease(job, now)) job.withheldResult = envelope.body;
  else finishJob(step, compute, job, envelope.body);
}

/** Sends the output of the streams that hold their leases again, and frees the slots of those that have been stopped. */
function releaseOutput(step: Step, compute: Compute): void {
  for (const job of compute.jobs.filter(({ fetches }) => fetches.length > 0)) {
    if (job.stop !== STOP_AND_DISCARD) {
      if (awaitsLease(job, step.now)) continue;
      releasePieces(step, job);
    }
    if (job.withheldResult !== null) finishJob(step, compute, job, job.withheldResult);
  }
}

function finishJob(step: Step, compute: Compute, job: Job, inferred: Inferred): void {
  const { node, now } = step;
  compute.jobs.splice(compute.jobs.indexOf(job), 1);
  countRunning(compute, now, -1);
  if (isTrialJob(job)) {
    countTrialJob(node, job, inferred.answer !== null);
    fillSlots(step, compute);
    return;
  }
  endTurn(compute.jobs, job);
  timeJob(compute, job, inferred, now);

  const { computedUs, generatedTokens } = inferred;
  const contextTokens = inferred.promptTokens ?? job.want.contextTokens;
  // Stopped, invalid and timed-out jobs do not count against a model version (R5.3-7), unless the model hung.
  const isHung = inferred.promptTokens === 0 && now.monoUs - job.startedUs >= HUNG_US;
  if (isHung || (job.stop === null && (inferred.failure ?? null) === null))
    countJob(
      node,
      job.version,
      inferred.answer !== null && !isHung,
      computedUs,
      contextTokens,
      generatedTokens,
    );

  if (job.stop === STOP_AND_DISCARD) {
    fillSlots(step, compute);
    return;
  }
  if (inferred.answer === null) {
    const { code, detail } = reasonOfFailure(inferred);
    const afterUs =
      code === OVERLOADED ? Math.max(MIN_JOB_RETRY_US, roomAfterUs(node, compute, job.want)) : 0;
    sendRefusal(step, job, code, afterUs, detail);
  } else {
    sendAnswer(step, compute, job, inferred, contextTokens);
  }
  fillSlots(step, compute);
}

function sendAnswer(
  { node, now, out }: Step,
  compute: Compute,
  job: Job,
  inferred: Inferred,
  contextTokens: number,
): void {
  const answer: Answer = {
    answer: inferred.answer!,
    contextTokens,
    generatedTokens: inferred.generatedTokens,
    servedBy: node.self,
    cluster: node.config.manifest.cluster,
    region: regionOfModel(node.config, job.want.model),
    stage: STAGE_CLUSTER,
    provider: inferred.provider,
    queuedUs: job.startedUs - job.acceptedUs + (inferred.waitedUs ?? 0),
    computedUs: inferred.computedUs,
    run: job.want.isStreamed === true ? runIdOf(node, job) : null,
  };
  out.send(ANSWER, node.self, job.asker, job.origin, job.originBoot, job.n, job.attempt, answer);
  // A node's requests to itself do not cross the network, so they are never duplicated and need no caching.
  if (job.asker !== node.self)
    cacheOutcome(compute.answered, now, node.config.parameters, job, job.asker, {
      answer,
      refused: null,
      agent: null,
    });
}

function reasonOfFailure({ failure, error }: Inferred): JobError {
  if (failure === FAILURE_INVALID) return { code: INVALID_REQUEST, detail: error };
  if (failure === FAILURE_OVER_BUDGET) return { code: INVALID_REQUEST, detail: because('over-budget') };
  if (failure === FAILURE_TIMED_OUT) return { code: DEADLINE_EXCEEDED, detail: error };
  const code = failure === FAILURE_BUSY ? OVERLOADED : NO_CAPABLE_NODE;
  return { code, detail: because('accelerator-error', error) };
}

export function onComputeAlarm(step: Step, compute: Compute): void {
  const { node, now } = step;
  if (now.monoUs >= (compute.nextCheckUs ?? NEVER_US)) {
    onConsentAlarm(step, compute);
    releaseOutput(step, compute);
  }
  if (now.monoUs >= compute.nextWorkingUs) endOrphanedJobs(step, compute.jobs);
  // Recheck the queue, because a model may have finished loading or a deadline may have passed.
  if (node.models !== null || now.monoUs >= compute.nextWorkingUs) fillSlots(step, compute);
  if (now.monoUs < compute.nextWorkingUs) return;
  if (compute.jobs.length === 0) {
    compute.nextWorkingUs = NEVER_US;
    return;
  }
  compute.nextWorkingUs = now.monoUs + node.config.parameters.workingUs;
  const keepAlives = new KeepAlives(step);
  compute.jobs.forEach(({ stop, asker, origin, originBoot, n, attempt }, ahead) => {
    if (stop !== STOP_AND_DISCARD) keepAlives.add(asker, { origin, originBoot, n, attempt, ahead });
  });
  keepAlives.flush();
}

/** Starts queued jobs, and then a trial job if a slot is left. */
function fillSlots(step: Step, compute: Compute): void {
  startJobs(step, compute);
  const job = nextTrialJob(step, compute);
  if (job !== null) startTrialJob(step, ownCompute(step.node, compute), job);
}

interface JobError {
  readonly code: ErrorCode;
  readonly detail: Reason;
  /** The retry delay, if it is not simply the time until a running job ends. */
  readonly afterUs?: number;
  /** The rejection reason, where the error code alone does not identify it. */
  readonly reason?: number;
}

/** Returns the reason to refuse a job, or null. The node repeats the caller's checks and fails closed (R5.3-4). */
function findReason(node: Node, compute: Compute, now: Now, want: Run, claim: Claim): JobError | null {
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
function findConsentReason(
  node: Node,
  now: Now,
  { from, origin, attempt }: Envelope,
  want: RequestSpec,
): JobError | null {
  const use = isStep(node, from, attempt) ? AGENT_USE : COMPUTE_USE;
  const detail = findPodsError(node, now, want, origin, use);
  return detail === null ? null : { code: CONSENT_REQUIRED, detail };
}

/** A bridge avoids a cluster for the retry delay of its refusal, so one full pod must not cause a long delay. */
const MAX_POD_RETRY_US = 500_000;

/** Handles the result of a pod read by this node's own pod client. Returns false if no job is waiting for it. */
export function onPodReadResult(step: Step, compute: Compute, envelope: Envelope): boolean {
  const given = applyPodReply(step.node, compute.jobs, envelope);
  if (given === null) return false;
  const { job, refused } = given;
  if (refused !== null) {
    compute.jobs.splice(compute.jobs.indexOf(job), 1);
    // The pod read timed out before the job's deadline, so the caller should try another compute node.
    const isEarly = refused.code === DEADLINE_EXCEEDED && step.now.monoUs < job.deadlineUs;
    // NOT_ADMITTED here refers to this node and not to the caller, so report NOT_READY instead.
    const code = isEarly || refused.code === NOT_ADMITTED ? NOT_READY : refused.code;
    sendRefusal(step, job, code, Math.min(refused.retryAfterUs, MAX_POD_RETRY_US), refused.detail);
  }
  startJobs(step, compute);
  return true;
}

function refuse(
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
function roomAfterUs(node: Node, compute: Compute, { model }: Run): number {
  const { running, slots } = poolOf(node, compute, model);
  return Math.ceil(typicalJobUs(compute.times, Math.max(0, running - 1)) / Math.max(1, slots));
}
