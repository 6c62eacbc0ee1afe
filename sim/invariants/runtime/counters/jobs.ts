import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { PAID } from '../../economy/support/accounts.ts';
import type { Findings } from './findings.ts';

type Job = NonNullable<Machine['node']['compute']>['jobs'][number];

export function checkJobs(findings: Findings, world: World, { node, spec }: Machine): void {
  findings.count();
  const { jobs, running } = node.compute!;
  const started = countStarted(jobs);
  if (started !== running)
    findings.violate(world, `${spec.name} counts ${running} running jobs but has ${started}`);
  if (started > spec.slots)
    findings.violate(world, `${spec.name} has ${started} running jobs in ${spec.slots} slots`);
  // Other jobs may be waiting for data or for a model to load.
  const ready = jobs.filter(
    ({ want }) => want.pods.length === 0 && spec.installedModels.includes(want.model),
  );
  const isInOrder = ready.every((job, i) => i === 0 || isBefore(ready[i - 1], job));
  if (!isInOrder) findings.violate(world, `${spec.name} has its job queue out of order`);
  if (started < spec.slots && countStarted(ready) < ready.length)
    findings.violate(world, `${spec.name} lets jobs wait although a slot is free`);
}

export function countStarted(jobs: readonly Job[]): number {
  let started = 0;
  for (let i = 0; i < jobs.length; i++) if (jobs[i].isStarted) started++;
  return started;
}

/** Returns true if two queued jobs are in the right order: by priority, then by arrival (R2-5). */
function isBefore(one: Job, next: Job): boolean {
  const [rank, nextRank] = [one.priority ?? PAID, next.priority ?? PAID];
  // A started job may be out of order: it passed a job that waits for pods, or began before a higher-priority job came.
  if (rank !== nextRank)
    return one.isStarted || (next.isStarted ? next.number < one.number : rank < nextRank);
  return one.number < next.number && (one.isStarted || !next.isStarted);
}
