/**
 * The groups of jobs that compete for the same slots. Each upstream server has its own pool, and local models share one.
 *
 * A server makes the jobs beyond its concurrency wait in order of arrival. Keeping them at the node instead lets members
 * take turns (R2-13), and a backlog for one server does not hold up the jobs of another.
 */
import type { Compute } from './compute.ts';
import type { Job } from './jobs.ts';
import type { Node } from './node.ts';
import { upstreamOf } from './upstreams.ts';

export interface SlotPool {
  readonly slots: number;
  /** The running jobs, and then the queued ones. */
  readonly jobs: readonly Job[];
  readonly running: number;
}

export function isSamePool({ config }: Node, model: string, other: string): boolean {
  return upstreamOf(config, model) === upstreamOf(config, other);
}

/** Returns the pool in which a job for this model runs. */
export function poolOf(node: Node, compute: Compute, model: string): SlotPool {
  const { config } = node;
  if (config.upstreams === undefined)
    return { slots: config.slots, jobs: compute.jobs, running: compute.running };
  const jobs = compute.jobs.filter(({ want }) => isSamePool(node, want.model, model));
  const slots = compute.upstreamSlots.find((one) => one.model === model)?.slots ?? config.slots;
  return { slots, jobs, running: jobs.filter(({ isStarted }) => isStarted).length };
}

/** No model has this name, so it selects the pool of the local models. */
export const LOCAL = '';

/** Returns the node's pools. A node that only forwards to upstream servers has no local pool. */
export function poolsOf(node: Node, compute: Compute): SlotPool[] {
  const { upstreams = [], installedModels } = node.config;
  const local = poolOf(node, compute, LOCAL);
  const pools = upstreams.map(({ model }) => poolOf(node, compute, model));
  const hasLocalModel = installedModels.length > upstreams.length || (node.models?.currents.size ?? 0) > 0;
  if (pools.length === 0 || hasLocalModel || local.jobs.length > 0) pools.push(local);
  return pools;
}
