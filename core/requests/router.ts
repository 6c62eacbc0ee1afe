import type { Pure } from '../kernel/peers.ts';
import type { RandomState } from '../kernel/rng.ts';
import type { ClusterOption } from './bridge-choice.ts';
import type { Estimate } from './estimates.ts';
import type { CallerState } from './decide.ts';
import type { Search } from './search-state.ts';

/** A simulation's routing policy. It gets only options that have passed every filter, and at least one of them. */
export interface Router {
  /** Returns the candidate to ask. */
  chooseNode(
    search: Search,
    eligible: readonly Estimate[],
    asker: CallerState,
    random: RandomState,
  ): Estimate;
  /** Returns the bridge to ask. If the search has `waitUs`, it may return null to leave the request at home. */
  chooseCluster(search: Search, options: readonly ClusterOption[], random: RandomState): ClusterOption | null;
}

/** The simulator adds a router for each choice that a cluster's policy makes. A live node never has one. */
export interface RoutingPure extends Pure {
  readonly nodeRouter?: Router | undefined;
  readonly clusterRouter?: Router | undefined;
}
