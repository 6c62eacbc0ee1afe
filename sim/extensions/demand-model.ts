import type { Definition, PolicyContext } from './definition.ts';

/** A group of users, at the moment when one of their requests is planned or sent. Times are in seconds. */
export interface DemandView {
  readonly cluster: string;
  readonly people: number;
  /** The simulated time. */
  readonly time: number;
  /** The number of the request within the group, from 0. */
  readonly index: number;
}

/** The gap before a request, as the scenario alone would have it. */
export interface GapView extends DemandView {
  /** The mean time between the group's requests, from `rate`. */
  readonly meanGap: number;
  /** The gap that was sampled from the group's `demand`. */
  readonly usualGap: number;
}

/** The size of a request, in tokens. */
export interface RequestSize {
  readonly contextTokens: number;
  readonly generatedTokens: number;
}

/** Decides when a group of users sends requests, and how large they are. Scenarios select it with `demandModel`. */
export interface DemandModel extends Definition {
  /** Returns the seconds until the group's next request, or Infinity to stop. Default: `view.usualGap`. */
  gap?(view: GapView, context: PolicyContext): number;
  /** Returns the size of a request. The view has the size that was sampled from `demand`, which is the default. */
  size?(view: DemandView & RequestSize, context: PolicyContext): RequestSize;
}

export const DEFAULT_DEMAND = 'sampled';

/** The default model keeps every gap and size as it was sampled. */
export const SAMPLED: DemandModel = {};
