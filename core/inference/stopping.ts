import type { Envelope } from '../kernel/envelope.ts';
import { ACCELERATOR } from '../kernel/peers.ts';
import { CANCEL } from '../schema/kinds.ts';
import { CANCELLED, NOT_READY } from '../schema/outcomes.ts';
import {
  isSameJob,
  MIN_JOB_RETRY_US,
  sendRefusal,
  STOP_AND_ANSWER,
  STOP_AND_DISCARD,
  type Job,
} from './jobs.ts';
import type { Step } from './node.ts';
import { because } from '../wording/reason.ts';

/** Ending jobs early on a compute node (R5.3-6). A running job keeps its slot until the accelerator has answered. */

/** Handles a CANCEL. Returns false if its sender has no such job here. */
export function onCancelJob(step: Step, jobs: Job[], envelope: Envelope<typeof CANCEL>): boolean {
  const job = jobs.find((one) => isSameJob(one, envelope));
  if (job === undefined) return false;
  if (envelope.body.isAbandoned === true) {
    discardJob(step, jobs, job);
    // Reply, because this CANCEL may be a delayed one and the caller may be waiting again under the same attempt
    // number.
    sendRefusal(step, job, NOT_READY, MIN_JOB_RETRY_US, because('job-abandoned'));
  } else if (job.isStarted) interrupt(step, job, STOP_AND_ANSWER);
  else {
    discardJob(step, jobs, job);
    sendRefusal(step, job, CANCELLED, 0, because('cancelled-in-queue'));
  }
  return true;
}

/** Removes a waiting job, or stops a running one and discards its output. */
export function discardJob(step: Step, jobs: Job[], job: Job): void {
  if (job.isStarted) interrupt(step, job, STOP_AND_DISCARD);
  else jobs.splice(jobs.indexOf(job), 1);
}

function interrupt({ node, out }: Step, job: Job, stop: number): void {
  if (job.stop === null)
    out.send(CANCEL, node.self, ACCELERATOR, node.self, node.bootCount, job.number, 0, {});
  job.stop = stop;
}
