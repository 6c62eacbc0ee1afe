import { NEVER_US } from '../kernel/time.ts';
import { mark } from '../kernel/marks.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  ANSWER,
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
import { countJob } from '../models/model-host.ts';
import {
  createDuplicateCache,
  findCachedOutcome,
  duplicateCacheShape,
  cacheOutcome,
} from '../base/duplicate-cache.ts';
import {
  DEADLINE_EXCEEDED,
  INVALID_REQUEST,
  NO_CAPABLE_NODE,
  NOT_ADMITTED,
  NOT_READY,
  OVERLOADED,
  STAGE_CLUSTER,
} from '../schema/outcomes.ts';
import { deadlineLimitUs, pauseLimitUs } from '../schema/request-spec.ts';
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
import { regionOfModel } from './upstreams.ts';
import { createFetches, applyPodReply } from './pod-context.ts';
import { wouldMissDeadline } from './queue-limits.ts';
import { serviceTimesShape } from './service-times.ts';
import { countRunning, timeJob } from './load.ts';
import { countTrialJob, isTrialJob, nextTrialJob, startTrialJob } from './trial-jobs.ts';
import { because } from '../wording/reason.ts';
import { orderOf } from '../schema/priority.ts';
import { endTurn, nextTurn } from './fair-queue.ts';
import { isLimitedHere, nextArrivalUs } from './rate-limit.ts';
import { startJobs, TOO_SLOW } from './scheduling.ts';
import { upstreamSlotsBody } from '../schema/device-bodies.ts';
import { MAX_MODELS } from '../schema/manifest.ts';
import { endOrphanedJobs } from './stopping.ts';
import {
  findConsentReason,
  findDisplaced,
  findReason,
  refuse,
  roomAfterUs,
  type JobError,
} from './admission.ts';

/**
 * A compute node. It fills its slots (`slot-pools.ts`) with jobs, by priority and then by fair share (`fair-queue.ts`).
 *
 * This file accepts and completes jobs (`jobs.ts`), unless `admission.ts` refuses them.
 * `scheduling.ts` starts a job once `pod-context.ts` has its pods.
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
