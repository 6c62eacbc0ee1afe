import type { Now } from '../kernel/time.ts';
import { LIFELINE, orderOf } from '../schema/priority.ts';
import type { Run } from '../schema/request-spec.ts';
import { countByShare, type Claim } from '../schema/shares.ts';
import type { Compute } from './compute.ts';
import { isCrowdedOut, jobsAheadOf } from './fair-queue.ts';
import { mayEvict, type Job } from './jobs.ts';
import type { Node } from './node.ts';
import { poolOf, type SlotPool } from './slot-pools.ts';
import { baseJobUs, expectedJobUs, LEAST_SAMPLES, timesOf } from './service-times.ts';

/** Admission control: how much work a compute node queues, and which jobs would only waste its time (R3-6). */

/** An elastic queue grows beyond `queueLimit` until it holds this much work for every slot, or this many jobs. */
export const ELASTIC_WORK_US = 20_000_000;
export const ELASTIC_JOBS = 1_024;
/** Fewer jobs without output than this are not taken for a queue inside the engine. */
const LEAST_CROWD = 4;
/** The wait inside an engine varies by about this factor. Without a margin, many accepted jobs would end just too late. */
const ENGINE_MARGIN = 1.25;
/** Most jobs end within this multiple of their expected duration. */
export const LONG_JOB_FACTOR = 2;

/** Returns the number of further jobs that a pool is sure to have room for. */
export function freeCapacity({ config }: Node, { times }: Compute, { jobs, slots }: SlotPool): number {
  const { queueLimit, isQueueElastic } = config;
  if (jobs.length < slots + queueLimit) return slots + queueLimit - jobs.length;
  if (isQueueElastic !== true || jobs.length >= slots + ELASTIC_JOBS) return 0;
  let workUs = 0;
  for (const { isStarted, want } of jobs) if (!isStarted) workUs += expectedJobUs(times, want, slots - 1);
  return workUs < slots * ELASTIC_WORK_US ? 1 : 0;
}

/**
 * Returns true if a new job would queue for so long, at the node or inside its engine, that it would miss its deadline.
 * A job that need not queue is always accepted: its answer may be short, and running it corrects a high estimate.
 */
export function wouldMissDeadline(node: Node, compute: Compute, want: Run, claim: Claim): boolean {
  const pool = poolOf(node, compute, want.model);
  const { jobs, slots } = pool;
  const { times } = compute;
  const { priority } = claim;
  if ((timesOf(times, want.model)?.samples ?? 0) < LEAST_SAMPLES) return false;
  if (jobs.length < slots)
    return priority !== LIFELINE && isEngineTooSlow(compute, pool, want) && !isCrowdedOut(jobs, claim);
  if (priority === LIFELINE && mayEvict(jobs, priority)) return false;
  let workUs = 0;
  for (const job of jobsAheadOf(jobs, claim, slots)) workUs += expectedJobUs(times, job.want, slots - 1);
  // The deadline of a stream applies to its first piece.
  const ownUs = want.isStreamed === true ? 0 : expectedJobUs(times, want, slots - 1);
  return workUs > 0 && workUs / slots + ownUs > want.timeLeftUs;
}

/**
 * An engine that is out of memory, or an upstream server with fewer slots than the node, accepts jobs and makes them
 * wait. The node sees only that its jobs have become much slower. The engine is then at its highest throughput, so a new
 * job ends after as many intervals between answers as there are jobs (Little's law).
 */
function isEngineTooSlow({ times, answerGapUs }: Compute, { jobs, running }: SlotPool, want: Run): boolean {
  // Engines serve in order, so no job before one that has produced output is still waiting.
  const mayWait = running - 1 - jobs.findLastIndex(({ pieces }) => pieces !== null);
  if (mayWait < LEAST_CROWD || !timesOf(times, want.model)!.isCongested) return false;
  const durationUs = ENGINE_MARGIN * (running + 1) * answerGapUs;
  if (want.isStreamed !== true) {
    const baseUs = baseJobUs(times, want);
    const waitUs = durationUs - baseJobUs(times, { ...want, maxTokens: 0 });
    return waitUs > baseUs / 2 && waitUs + LONG_JOB_FACTOR * baseUs > want.timeLeftUs;
  }
  // A full batch is slow too, but only a queue delays first pieces.
  const streams = jobs.filter((job) => job.isStarted && job.want.isStreamed === true);
  const waiting = streams.filter(({ pieces }) => pieces === null).length;
  return (durationUs * waiting) / (streams.length + 1) > want.timeLeftUs;
}

/**
 * Returns true if the job whose turn has come should give up its slot: queueing has left it too little time for a long
 * answer, and a job of the same priority has much more. Otherwise every job of a long queue would start just too late.
 * A job never yields to the backlog of a heavier member.
 */
export function shouldYieldSlot(
  { times }: Compute,
  { jobs, running }: SlotPool,
  job: Job,
  { monoUs }: Now,
): boolean {
  const { want, priority, acceptedUs, deadlineUs } = job;
  const leftUs = deadlineUs - monoUs;
  if (want.isStreamed === true || job.budgetTokens !== null || monoUs - acceptedUs < leftUs / 4) return false;
  if (leftUs >= LONG_JOB_FACTOR * expectedJobUs(times, want, running)) return false;
  if (priority === LIFELINE && mayEvict(jobs, priority)) return false;
  const jobsOf = countByShare(jobs);
  return jobs.some(
    (other) =>
      !other.isStarted &&
      orderOf(other.priority) === orderOf(priority) &&
      jobsOf(other) <= jobsOf(job) &&
      other.deadlineUs - deadlineUs > leftUs / 8,
  );
}
