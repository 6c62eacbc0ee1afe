/** Starts queued jobs as slots become free, and refuses those that can no longer run. */
import { ACCELERATOR } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { findVersion, isReadyToRun } from '../models/model-host.ts';
import type { Infer } from '../schema/device-bodies.ts';
import { INFER } from '../schema/kinds.ts';
import {
  DEADLINE_EXCEEDED,
  NO_CAPABLE_NODE,
  OVERLOADED,
  REJECTED_NOT_SOONER,
  TRUST_TOO_LOW,
} from '../schema/outcomes.ts';
import { ownTrust } from '../trust/attestation.ts';
import { minTrustOf } from '../trust/permissions.ts';
import { because } from '../wording/reason.ts';
import type { Compute } from './compute.ts';
import { watchConsent } from './consent-watch.ts';
import { chooseNextJob } from './fair-queue.ts';
import { MIN_JOB_RETRY_US, sendRefusal, type Job } from './jobs.ts';
import { countRunning } from './load.ts';
import type { Step } from './node.ts';
import { hasPods } from './pod-context.ts';
import { shouldYieldSlot } from './queue-limits.ts';
import { isSamePool, poolOf } from './slot-pools.ts';

export const TOO_SLOW = { code: OVERLOADED, detail: because('queue-too-slow'), reason: REJECTED_NOT_SOONER };

export function startJobs(step: Step, compute: Compute): void {
  const { node, now } = step;
  const { jobs } = compute;
  if (jobs.length === compute.running) return;
  for (const job of jobs.filter(({ isStarted, deadlineUs }) => !isStarted && now.monoUs >= deadlineUs)) {
    mark('job-expired');
    jobs.splice(jobs.indexOf(job), 1);
    sendRefusal(step, job, DEADLINE_EXCEEDED, 0, because('deadline-in-queue'));
  }

  let waiting = jobs.filter(({ isStarted }) => !isStarted);
  while (waiting.length > 0) {
    const [first] = waiting;
    const pool = poolOf(node, compute, first.want.model);
    const isRival = (one: Job): boolean => isSamePool(node, one.want.model, first.want.model);
    if (pool.running >= pool.slots) {
      waiting = waiting.filter((one) => !isRival(one));
      continue;
    }
    const job = chooseNextJob(pool.jobs, waiting.filter(isRival), pool.slots);
    const { model } = job.want;
    const version = findVersion(node, model, now);
    if (refuseIfUnfit(step, compute, job, version)) jobs.splice(jobs.indexOf(job), 1);
    else if (!isReadyToRun(step, version!)) {
      // Skip the model's jobs while it loads, unless it has just fallen back to an earlier version: then recheck the job.
      if (findVersion(node, model, now) === version)
        waiting = waiting.filter(({ want }) => want.model !== model);
      continue;
    } else if (hasPods(step, job)) {
      jobs.splice(jobs.indexOf(job), 1);
      jobs.splice(compute.running, 0, job);
      startJob(step, compute, job, version!);
    }
    waiting.splice(waiting.indexOf(job), 1);
  }
}

/** Sends a refusal and returns true if a job whose turn has come should no longer run. */
function refuseIfUnfit(step: Step, compute: Compute, job: Job, version: string | null): boolean {
  const { node, now } = step;
  if (shouldYieldSlot(compute, poolOf(node, compute, job.want.model), job, now)) {
    const rejected = [{ peer: node.self, cluster: node.config.manifest.cluster, reason: TOO_SLOW.reason }];
    sendRefusal(step, job, OVERLOADED, MIN_JOB_RETRY_US, TOO_SLOW.detail, rejected);
  } else if (ownTrust(node, now) < minTrustOf(job.want.minTrust, job.want.pods.length > 0)) {
    mark('job-distrusted');
    sendRefusal(step, job, TRUST_TOO_LOW, 0, because('trust-fell'));
  } else if (version === null) {
    mark('job-model-gone');
    sendRefusal(step, job, NO_CAPABLE_NODE, 0, because('model-unloaded'));
  } else return false;
  return true;
}

export function startJob({ node, now, out }: Step, compute: Compute, job: Job, version: string): void {
  job.isStarted = true;
  job.version = version;
  job.startedUs = now.monoUs;
  countRunning(compute, now, 1);
  job.busyUsAtStart = compute.busyUs;
  const { model, prompt, contextTokens, maxTokens } = job.want;
  const contexts = job.fetches.flatMap(({ contents }) => contents);
  const body: Infer = {
    model,
    version,
    prompt,
    contexts,
    contextTokens,
    maxTokens,
    isStreamed: job.want.isStreamed === true,
    timeLeftUs: job.deadlineUs - now.monoUs,
    budgetTokens: job.budgetTokens,
    resultKey: job.resultKey,
    pieceUs: job.want.isStreamed === true ? node.config.parameters.pieceUs : null,
  };
  watchConsent(node, now, job);
  out.send(INFER, node.self, ACCELERATOR, node.self, node.bootCount, job.number, 0, body);
}
