/** The data that the side-by-side page shows in addition to the two runs. */
import type { FirstDifference, Pair } from '../../sim/run/divergence.ts';
import type { SettingDifference } from '../../sim/scenario/differences.ts';

/** The result of the search for the first event at which two runs differ, or its progress from 0 to 1. */
export type Divergence =
  | { readonly state: 'searching'; readonly share: number }
  /** `replay` covers messages and the starts and stops of nodes. `trace` covers only messages. */
  | ({ readonly state: 'found'; readonly method: 'replay' | 'trace' } & FirstDifference)
  /** All events are equal up to `untilUs`, the end of the shorter run. */
  | { readonly state: 'equal'; readonly untilUs: number }
  /** The events cannot be compared, so the page compares the frames instead. `reason` is a clause. */
  | { readonly state: 'unknown'; readonly reason: string };

export interface Comparison {
  /** Names each run, e.g. by its folder. */
  readonly labels: Pair<string>;
  /** Null if a run has no scenario. */
  readonly settings: readonly SettingDifference[] | null;
  readonly divergence: Divergence;
}
