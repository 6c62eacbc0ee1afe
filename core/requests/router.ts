import type { Pure } from '../kernel/peers.ts';
import type { RandomState } from '../kernel/rng.ts';
import type { Estimate } from './estimates.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import type { CallerState } from './decide.ts';

/** Returns the index of the candidate to ask. The candidates have passed every filter, and there is at least one. */
export type Router = (
  spec: RequestSpec,
  eligible: readonly Estimate[],
  asker: CallerState,
  random: RandomState,
) => number;

/** The simulator adds `route` for a cluster with a routing policy. A live node never has one. */
export interface RoutingPure extends Pure {
  readonly route?: Router;
}
