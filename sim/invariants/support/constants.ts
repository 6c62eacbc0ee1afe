/** Protocol constants for invariants. They are not imported from the core, so that an accidental change there is detected. */

/** Trust levels (R8.1-2). */
export const PEER = 2;
export const COMMUNITY = 3;
export const VERIFIED = 4;

/** Error codes on the wire. */
export const NO_CAPABLE_NODE = 1;
export const NO_ELIGIBLE_NODE = 2;
export const OVERLOADED = 3;
export const DEADLINE_EXCEEDED = 4;
export const CLUSTER_UNREACHABLE = 5;
export const TRUST_TOO_LOW = 6;
export const CONSENT_REQUIRED = 7;
export const UNKNOWN_MODEL = 8;
export const NOT_ADMITTED = 9;
export const NOT_READY = 10;
export const UNKNOWN_OUTCOME = 11;
export const INVALID_REQUEST = 13;
export const CANCELLED = 14;
/** The errors for having no node that can serve a request. */
export const NO_NODE_CODES: readonly number[] = [1, 2, 3, 5, 6];
/** Errors after which a retry may succeed. */
export const RETRYABLE: readonly number[] = [1, 3, 4, 5, 10, 11, 12];
/** NOT_ADMITTED and NOT_READY: the node never accepted the request, so the error is not its final outcome. */
export const NOT_ACCEPTED: readonly number[] = [9, 10];

/** Request priorities, highest first, in wire order. */
export const PRIORITIES = ['lifeline', 'paid', 'arrears', 'no account'] as const;
export const LIFELINE = 0;
export const PAID = 1;
export const ARREARS = 2;
export const NO_ACCOUNT = 3;

/** The states of a running and a failed agent. */
export const BEGUN = 0;
export const FAILED = 5;
/** A pod host's reply when it has stored a replica. */
export const KEPT = 0;

export const MILLION = 1_000_000;
export const HOUR_US = 3_600_000_000;
export const DAY_US = 86_400_000_000;
export const NEVER_US = Number.MAX_SAFE_INTEGER;
/** The assumed maximum difference between wall clocks (R5.3-3). */
export const SKEW_US = 30_000_000;
/** Maximum drift between monotonic clocks over the longest lease. */
export const DRIFT_US = 10_000;
/** The fraction of a timeout that has certainly not expired, given clock drift. */
export const SURELY_UNEXPIRED = 0.99;

/** The most requests that one node receives in two minutes in any bundled scenario. */
export const LEAST_REMEMBERED = 10_000;
