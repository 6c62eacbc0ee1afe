import { type Now } from '../kernel/time.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import { MAX_MODELS, type Load } from '../schema/manifest.ts';
import type { Node } from './node.ts';
import { managedModels } from '../models/model-host.ts';
import { freeBytes } from '../models/loading.ts';
import type { Compute } from './compute.ts';
import { approvedPinnedModels } from '../models/approval.ts';
import { check } from '../kernel/check.ts';
import type { Inferred } from '../schema/kinds.ts';
import { FAILURE_TIMED_OUT } from '../schema/infer-failures.ts';
import type { Job } from './jobs.ts';
import { freeCapacity } from './queue-limits.ts';
import { poolsOf } from './slot-pools.ts';
import { blend, countSamples, LENGTH_WINDOW, recordJob, typicalJobUs } from './service-times.ts';

/** An idle node reports its service time for this long per job timed. Callers then try it again, even if it was slow. */
const TRUSTED_US_PER_SAMPLE = 4_000_000;
/** The number of jobs that `answerGapUs` covers. */
const GAP_WINDOW = 32;

export function loadOf(node: Node, now: Now): Load {
  const { compute, config } = node;
  const waiting = compute === null ? 0 : compute.jobs.length - compute.running;
  const reserved = config.models.reduce(
    (sum, model) => (config.installedModels.includes(model.name) ? sum + model.requiredMemoryBytes : sum),
    0,
  );
  const pinned = approvedPinnedModels(config);
  const moving = managedModels(node, now);
  return {
    running: compute?.running ?? 0,
    queued: waiting,
    slots: compute === null ? 0 : slotsOf(node, compute),
    room: compute === null ? 0 : roomOf(node, compute),
    serviceUs: compute === null ? 0 : serviceUsOf(node, compute, now),
    freeMemoryBytes:
      node.models !== null
        ? freeBytes(node, node.models)
        : Math.max(0, (config.manifest.compute?.gpuMemoryBytes ?? 0) - reserved),
    installedModels: withManaged(pinned, moving.installed),
    loadedModels: withManaged(pinned, moving.loaded),
    draining: drainReasonOf(node) !== null,
  };
}

/** Returns true if a previously reported load is still accurate. Fields fixed by configuration are not compared. */
export function isLoadCurrent(node: Node, load: Load, now: Now): boolean {
  const { compute } = node;
  if (load.draining !== (drainReasonOf(node) !== null)) return false;
  if (compute === null) return true;
  // Managed models can be installed, removed or withdrawn at any time, so always recompute the load.
  if (node.models !== null) return false;
  const pinned = approvedPinnedModels(node.config);
  if (pinned !== load.installedModels && pinned.join() !== load.installedModels.join()) return false;
  const { running, jobs } = compute;
  return (
    load.running === running &&
    load.queued === jobs.length - running &&
    load.slots === slotsOf(node, compute) &&
    load.room === roomOf(node, compute) &&
    load.serviceUs === serviceUsOf(node, compute, now)
  );
}

function slotsOf(node: Node, compute: Compute): number {
  return poolsOf(node, compute).reduce((sum, { slots }) => sum + slots, 0);
}

/** Callers skip a node without room, so one full pool must not hide the others. */
function roomOf(node: Node, compute: Compute): number {
  return poolsOf(node, compute).reduce((most, pool) => Math.max(most, freeCapacity(node, compute, pool)), 0);
}

/** Returns the sorted union of the configured (pinned) and the managed model names. */
function withManaged(pinned: readonly string[], moving: readonly string[]): string[] {
  if (moving.length === 0) return pinned as string[];
  const all = new Set([...pinned, ...moving]);
  return [...all].sort((left, right) => (left < right ? -1 : 1)).slice(0, MAX_MODELS);
}

function serviceUsOf(node: Node, compute: Compute, now: Now): number {
  const { models } = node;
  const { times, jobs, running, changedUs } = compute;
  const samples = countSamples(times);
  const isStale = running === 0 && now.monoUs - changedUs >= samples * TRUSTED_US_PER_SAMPLE;
  if (isStale || samples === 0) return 0;
  // A slower canary would otherwise get no requests at a light load, and they test more than trial jobs do.
  if (running === 0) for (const { isTrial } of models?.currents.values() ?? []) if (isTrial) return 0;
  const typicalUs = typicalJobUs(times, Math.min(running, slotsOf(node, compute) - 1));
  if (samples >= LENGTH_WINDOW) return typicalUs;
  // Short jobs finish first. Without the time spent on its running jobs, a new node would look fast and be flooded.
  let openUs = 0;
  for (const { isStarted, startedUs } of jobs) if (isStarted) openUs += changedUs - startedUs;
  return typicalUs + Math.round(openUs / samples - openUs / LENGTH_WINDOW);
}

/** Counts a job that starts or ends. */
export function countRunning(compute: Compute, { monoUs }: Now, change: 1 | -1): void {
  const { running, busyUs, changedUs } = compute;
  compute.busyUs = running === 0 ? 0 : busyUs + running * (monoUs - changedUs);
  compute.changedUs = monoUs;
  compute.running += change;
}

/** Learns from a job that has ended. Jobs cut off at their deadline count too, or a slow node would never look slow. */
export function timeJob(compute: Compute, job: Job, inferred: Inferred, { monoUs }: Now): void {
  const { times, busyUs } = compute;
  const tookUs = monoUs - job.startedUs;
  const isTimedOut = inferred.failure === FAILURE_TIMED_OUT;
  if (tookUs === 0 || (inferred.answer === null && !isTimedOut)) return;
  const otherJobs = (busyUs - job.busyUsAtStart) / tookUs - 1;
  check?.(
    'service-time-estimates',
    otherJobs >= 0 && job.startedUs >= job.acceptedUs,
    'a job is timed wrongly',
  );
  recordJob(times, job.want, { generatedTokens: inferred.generatedTokens, tookUs, otherJobs });
  const gapUs = Math.min(monoUs - compute.answeredUs, tookUs);
  compute.answerGapUs = blend(compute.answerGapUs, gapUs, 1 / Math.min(countSamples(times), GAP_WINDOW));
  compute.answeredUs = monoUs;
}
