/** The messages between the explorer's page and its worker. */
import type { ExploredRun, Plan, Positions } from '../../explorer/plan.ts';
import type { Draft } from '../playground/messages.ts';

export interface ExplorerStart {
  readonly draft: Draft;
  /** The baseline, if the playground has edited the scenario. Otherwise the draft is its own baseline. */
  readonly original?: Draft;
  /** The draft's plan, if the command line has already made it. */
  readonly plan?: Plan;
}

/** A request for one run. It cancels the run in progress. */
export interface Job {
  readonly id: number;
  /** Null selects the baseline. */
  readonly positions: Positions | null;
  readonly seed: number;
}

/** The worker answers the start with a plan, and a job with a run. */
export type Reply<Result extends Plan | ExploredRun> = { readonly id: number } & (
  | { readonly result: Result }
  | { readonly error: string }
);
