import type { Definition, PolicyContext } from './definition.ts';

/** A compute node that a scaling policy can start and stop. */
export interface ScaledNodeView {
  readonly node: string;
  readonly region: string;
  /** A node is `failed` while a fault keeps it down. */
  readonly status: 'running' | 'starting' | 'stopped' | 'draining' | 'failed';
  /** The numbers of running jobs, queued jobs and job slots at this moment. */
  readonly running: number;
  readonly queued: number;
  readonly slots: number;
  /** The KV cache that its jobs hold or wait for, divided by its `kvCapacity`. Above 1, jobs wait for memory. Absent without that limit. */
  readonly memoryLoad?: number;
}

/** A cluster at one scaling decision. */
export interface ScalingView {
  readonly cluster: string;
  /** The nodes that the policy controls, in scenario order. */
  readonly nodes: readonly ScaledNodeView[];
  /** The number of nodes that the last decision asked for. At first, it is the scenario's `initial`. */
  readonly target: number;
  /** The seconds between decisions. */
  readonly interval: number;
  /** The attempts that the cluster's own users have sent since the last decision, and those that have failed since then. */
  readonly sent: number;
  readonly failed: number;
}

/** Decides which compute nodes run. Scenarios select it with `policy` in a cluster's `scaling`. */
export interface ScalingPolicy extends Definition {
  /** Returns the number of nodes that should run, or those of `view.nodes` that should. The others drain and stop. */
  scale(view: ScalingView, context: PolicyContext): number | readonly ScaledNodeView[];
}
