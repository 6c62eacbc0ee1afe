import { check } from '../kernel/check.ts';
import { type Load } from '../schema/manifest.ts';
import { PAID } from '../schema/priority.ts';
import type { Job } from './jobs.ts';
import type { Node } from './node.ts';
import { LOCAL, poolOf, poolsOf } from './slot-pools.ts';

/** Checks the job queue, and the load that a heartbeat reports. */
export function assertLoad(node: Node, load: Load): void {
  const { compute, config, affiliation } = node;
  const isDraining =
    affiliation !== null && (affiliation.leaving !== null || affiliation.isStopping === true);
  check?.('counts-true', load.draining === isDraining, 'a heartbeat misreports whether the node is draining');
  if (compute === null) return;

  const { jobs } = compute;
  const { queueLimit, installedModels } = config;
  const pools = poolsOf(node, compute);
  const running = jobs.filter(({ isStarted }) => isStarted).length;
  // Only an upstream's slots can shrink while its jobs run.
  const isWithinSlots = poolOf(node, compute, LOCAL).running <= config.slots;
  check?.('counts-true', compute.running === running && isWithinSlots, 'running jobs are miscounted');
  const room = Math.max(0, ...pools.map((pool) => pool.slots + queueLimit - pool.jobs.length));
  const isAccurate =
    load.running === running &&
    load.queued === jobs.length - running &&
    (load.room === room || (config.isQueueElastic === true && room === 0 && load.room === 1)) &&
    load.slots === pools.reduce((sum, { slots }) => sum + slots, 0);
  check?.('counts-true', isAccurate, 'a heartbeat misreports the load');
  if (running === jobs.length) return;

  // Other jobs may be waiting for data or for a model to load.
  const isReady = ({ want }: Job): boolean => want.pods.length === 0 && installedModels.includes(want.model);
  const ready = jobs.filter(isReady);
  check?.(
    'counts-true',
    ready.every((job, i) => i === 0 || isBefore(ready[i - 1], job)),
    'the queue is out of order',
  );
  check?.(
    'counts-true',
    pools.every(
      (pool) => pool.running >= pool.slots || pool.jobs.filter(isReady).every((job) => job.isStarted),
    ),
    'a job waits despite a free slot',
  );
}

/** Returns true if two jobs are stored in the right order: running jobs first, then by priority, then by arrival (R2-5). */
function isBefore(one: Job, next: Job): boolean {
  const rank = one.priority ?? PAID;
  const nextRank = next.priority ?? PAID;
  if (one.isStarted || next.isStarted) return one.isStarted;
  return rank === nextRank ? one.number < next.number : rank < nextRank;
}
