import type { Definition, RunContext } from './definition.ts';
import type { RequestView, RunView } from './run-view.ts';

/** False or a description reports a violation. True or no result means that the invariant holds. */
export type InvariantResult = boolean | string | undefined | void;

/** The second argument of an invariant's functions. */
export interface InvariantContext extends RunContext {
  /** The invariant's memory. It is an empty object at the start of each run. */
  // oxlint-disable-next-line typescript/no-explicit-any -- Only the invariant knows what it stores.
  readonly state: Record<string, any>;
}

/** A property that is checked throughout every run. It needs at least one of the two functions. */
export interface InvariantDefinition extends Definition {
  /** The property, as one sentence. It describes the violation if a function returns false. */
  readonly statement?: string;
  /** Checks a request that has ended. Requests are passed in the order in which they ended. */
  onRequest?(request: RequestView, context: InvariantContext): InvariantResult;
  /** Checks the run once per simulated second, after the requests that ended in that second. */
  onSecond?(run: RunView, context: InvariantContext): InvariantResult;
}
