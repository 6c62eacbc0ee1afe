import type { Definition, HookContext } from './definition.ts';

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

/** One routing decision of a gateway or bridge. */
export interface RoutingView {
  /** The name and region of the node that decides. */
  readonly node: string;
  readonly region: string;
  readonly model: string;
  readonly contextTokens: number;
  /** The caller's limit on the answer, or 0 if there is none. The answer's length is not known yet. */
  readonly maxTokens: number;
  /** The nodes that passed the region, trust, memory, model and capacity filters. There is at least one. */
  readonly candidates: readonly CandidateView[];
}

/** Chooses the node that serves a request. Scenarios select it with a cluster's `routing`. */
export interface RoutingPolicy extends Definition {
  /** Returns one of `view.candidates`. */
  choose(view: RoutingView, context: HookContext): CandidateView;
}

export const DEFAULT_ROUTING = 'two-choices';

/** The draw of the default policy. The core makes it without building views, and then applies its preferences. */
export const TWO_CHOICES: RoutingPolicy = {
  choose({ candidates }, { random }) {
    if (candidates.length === 1) return candidates[0];
    const first = random.pick(candidates);
    const second = random.pick(candidates.filter((one) => one !== first));
    return second.expectedCompletion < first.expectedCompletion ? second : first;
  },
};
