import { compareTexts } from '../../core/kernel/texts.ts';
import type { Definition, PolicyContext } from './definition.ts';

/** A node that may serve the request, as the routing node knows it. Times are in seconds. */
export interface CandidateView {
  readonly node: string;
  readonly region: string;
  /** From 1 (experimental) to 4 (verified). */
  readonly trust: number;
  /** Whether the model is already in the accelerator's memory. */
  readonly isLoaded: boolean;
  /** The numbers of running jobs, queued jobs and job slots in the node's last report. */
  readonly running: number;
  readonly queued: number;
  readonly slots: number;
  /** The age of that report. */
  readonly reportAge: number;
  /** The routing node's own open requests at this node. */
  readonly inFlight: number;
  /** The measured round-trip time, or 0 if there is no measurement yet. */
  readonly roundTrip: number;
  /** The built-in estimate of the time until a new job starts, plus the round trip. */
  readonly expectedWait: number;
  /** `expectedWait` plus the duration of an average job at the node's load. */
  readonly expectedCompletion: number;
}

/** A cluster that may serve the request, as a bridge of the user's cluster knows it. Times are in seconds. */
export interface ClusterView {
  readonly cluster: string;
  /** The region of the cluster's bridge. */
  readonly region: string;
  /** Whether this is the user's own cluster. */
  readonly isHome: boolean;
  /** Whether it has just refused a request for overload. False for the home cluster. */
  readonly isBusy: boolean;
  /** The deciding bridge's open requests there, and the round-trip time. Both are 0 for the home cluster. */
  readonly inFlight: number;
  readonly roundTrip: number;
  /** At home, the estimate for the best node. Elsewhere, the round trip plus recent answer times, or an optimistic guess. */
  readonly expectedCompletion: number;
}

/** A request at a gateway or bridge. */
export interface RoutedRequestView {
  /** The name, cluster and region of the node that decides. */
  readonly node: string;
  readonly cluster: string;
  readonly region: string;
  readonly model: string;
  readonly contextTokens: number;
  /** The caller's limit on the answer, or 0 if there is none. The answer's length is not known yet. */
  readonly maxTokens: number;
  /** A number that the turns of one conversation share, or null. */
  readonly session: number | null;
  /** The trace's hashes of the prompt's blocks, in order. Equal hashes mean equal prefixes. Empty if there are none. */
  readonly prefix: readonly number[];
}

/** One choice of a cluster. */
export interface ClusterRoutingView extends RoutedRequestView {
  /** The clusters that passed the region, trust and peering filters. Home is first, unless it has no node with room. */
  readonly clusters: readonly ClusterView[];
}

/** One choice of a node. */
export interface RoutingView extends RoutedRequestView {
  /** The nodes that passed the region, trust, memory, model and capacity filters. There is at least one. */
  readonly candidates: readonly CandidateView[];
}

/** Chooses the cluster that serves a request, the node, or both. Scenarios select it with a cluster's `routing`. */
export interface RoutingPolicy extends Definition {
  /** Returns one of `view.candidates`. Default: the built-in choice. */
  choose?(view: RoutingView, context: PolicyContext): CandidateView;
  /** Returns one of `view.clusters`. Default: the home cluster, with overflow to others. */
  chooseCluster?(view: ClusterRoutingView, context: PolicyContext): ClusterView;
}

/** The default policy makes no choice of its own, so the core makes both. */
export const CORE_ROUTING: RoutingPolicy = {};

/** Textbook policies to compare with. */
export const BASELINE_ROUTING: Readonly<Record<string, RoutingPolicy>> = {
  random: { choose: ({ candidates }, { random }) => random.pick(candidates) },
  /** Each gateway and bridge takes the nodes in the order of their names, separately for each model. */
  'round-robin': {
    choose({ node, model, candidates }, { state }) {
      const key = `${node} ${model}`;
      const sorted = [...candidates].sort((left, right) => compareTexts(left.node, right.node));
      const next = sorted.find((one) => one.node > (state[key] ?? '')) ?? sorted[0];
      state[key] = next.node;
      return next;
    },
  },
  'least-in-flight': {
    choose({ candidates }, { random }) {
      const least = Math.min(...candidates.map(({ inFlight }) => inFlight));
      return random.pick(candidates.filter(({ inFlight }) => inFlight === least));
    },
  },
};
