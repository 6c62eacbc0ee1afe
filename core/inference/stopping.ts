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
  if (envelope.body.isAbandoned === true) abandonJob(step, jobs, job);
  else if (job.isStarted) interrupt(step, job, STOP_AND_ANSWER);
  else {
    discardJob(step, jobs, job);
    sendRefusal(step, job, CANCELLED, 0, because('cancelled-in-queue'));
  }
  return true;
}

/** Ends the jobs whose callers are gone (R5.3-5). */
export function endOrphanedJobs(step: Step, jobs: Job[]): void {
  const { node, now } = step;
  const isOrphan = ({ asker, callerLostAtUs, stop }: Job): boolean =>
    asker !== node.self && now.monoUs >= callerLostAtUs && stop !== STOP_AND_DISCARD;
  for (const job of jobs.filter(isOrphan)) abandonJob(step, jobs, job);
}

/** Sends a refusal, because the caller may be waiting after all, e.g. again under the same attempt number. */
function abandonJob(step: Step, jobs: Job[], job: Job): void {
  discardJob(step, jobs, job);
  sendRefusal(step, job, NOT_READY, MIN_JOB_RETRY_US, because('job-abandoned'));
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
