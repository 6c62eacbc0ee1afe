import type { Definition, PolicyContext } from './definition.ts';
import type { RequestView } from './run-view.ts';

/** An attempt that has just failed. Times are in seconds. */
export interface RetryView extends RequestView {
  /** The delay that the refusal recommends, or 0 if it recommends none. */
  readonly retryAfter: number;
}

/** Decides whether a client repeats a failed request. Scenarios select it with `retry` in `users` or `traces`. */
export interface RetryPolicy extends Definition {
  /** Returns the seconds until the next attempt, or null to give up. */
  retry(failed: RetryView, context: PolicyContext): number | null;
}
