import type { Random } from './random.ts';

/** The parameters of a definition: its defaults, overridden by the values in the scenario. */
// oxlint-disable-next-line typescript/no-explicit-any -- Each value has the type of its default, which the loader checks.
type ExtensionParameters = Readonly<Record<string, any>>;

/** The fields that every kind of definition has. */
export interface Definition {
  /** The parameters that a scenario may set, with their defaults. */
  readonly parameters?: Readonly<Record<string, number | string | boolean>>;
}

/** The second argument of every function in a definition. */
export interface HookContext {
  readonly parameters: ExtensionParameters;
  /** A random stream that depends only on the run's seed and on the subject of this call. */
  readonly random: Random;
}

/** The second argument of functions that are called in a message-level run, except those of voter behaviours. */
export interface RunContext extends HookContext {
  /** The simulated time, in seconds. */
  readonly time: number;
  /** Returns the value of one of the scenario's `series`, now or at another simulated time in seconds. */
  readonly series: (name: string, time?: number) => number;
}

/** The second argument of the functions of routing, retry and scaling policies, and of demand models. */
export interface PolicyContext extends RunContext {
  /** The memory of this cluster or group of users. It is empty at the start of each run. Store no functions in it. */
  // oxlint-disable-next-line typescript/no-explicit-any -- Only the extension knows what it stores.
  readonly state: Record<string, any>;
}

/** A scenario's reference to a definition. `parameters` includes the defaults. */
export interface ResolvedUse {
  readonly name: string;
  readonly parameters: Readonly<Record<string, number | string | boolean>>;
}

/** Identifies an extension in a resolved scenario. It has no path, so that a scenario cannot cause code to be loaded. */
export interface ExtensionId {
  /** The module's file name, e.g. `my-rules.ts`. */
  readonly name: string;
  /** The SHA-256 of the module and the files that it imports, in hex. */
  readonly hash: string;
}
