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
import { MIN_JOB_RETRY_US, sendRefusal, type Job } from './jobs.ts';
import { countRunning } from './load.ts';
import type { Step } from './node.ts';
import { hasPods } from './pod-context.ts';
import { shouldYieldSlot } from './queue-limits.ts';

export const TOO_SLOW = { code: OVERLOADED, detail: because('queue-too-slow'), reason: REJECTED_NOT_SOONER };

export function startJobs(step: Step, compute: Compute): void {
  const { node, now } = step;
  for (let i = 0; i < compute.jobs.length;) {
    const job = compute.jobs[i];
    if (job.isStarted) {
      i++;
    } else if (now.monoUs >= job.deadlineUs) {
      mark('job-expired');
      compute.jobs.splice(i, 1);
      sendRefusal(step, job, DEADLINE_EXCEEDED, 0, because('deadline-in-queue'));
    } else if (compute.running >= node.config.slots) {
      i++;
    } else if (shouldYieldSlot(compute, job, now)) {
      compute.jobs.splice(i, 1);
      const struck = [{ peer: node.self, cluster: node.config.manifest.cluster, reason: TOO_SLOW.reason }];
      sendRefusal(step, job, OVERLOADED, MIN_JOB_RETRY_US, TOO_SLOW.detail, struck);
    } else if (ownTrust(node, now) < minTrustOf(job.want.minTrust, job.want.pods.length > 0)) {
      mark('job-distrusted');
      compute.jobs.splice(i, 1);
      sendRefusal(step, job, TRUST_TOO_LOW, 0, because('trust-fell'));
    } else {
      const version = findVersion(node, job.want.model, now);
      if (version === null) {
        compute.jobs.splice(i, 1);
        mark('job-model-gone');
        sendRefusal(step, job, NO_CAPABLE_NODE, 0, because('model-unloaded'));
        continue;
      }
      if (!isReadyToRun(step, version)) {
        // Skip the job while its model loads, unless the model has just fallen back to an earlier version: then recheck
        // the job.
        if (findVersion(node, job.want.model, now) === version) i++;
        continue;
      }
      if (!hasPods(step, job)) {
        i++;
        continue;
      }
      startJob(step, compute, job, version);
      i++;
    }
  }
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
