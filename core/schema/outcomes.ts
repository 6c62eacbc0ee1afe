import { because, explain } from '../wording/reason.ts';

/**
 * The result codes of a request (R5.3-1). A definite error guarantees that the request had no effect and never will.
 * The numbers appear on the wire, so they must never be reused.
 */
export const ERROR_CODES = [
  'OK',
  'NO_CAPABLE_NODE',
  'NO_ELIGIBLE_NODE',
  'OVERLOADED',
  'DEADLINE_EXCEEDED',
  'CLUSTER_UNREACHABLE',
  'TRUST_TOO_LOW',
  'CONSENT_REQUIRED',
  'UNKNOWN_MODEL',
  'NOT_ADMITTED',
  'NOT_READY',
  'UNKNOWN_OUTCOME',
  'INTERNAL',
  'INVALID_REQUEST',
  'CANCELLED',
] as const;

export type ErrorName = (typeof ERROR_CODES)[number];
export type ErrorCode = number;

export const OK = 0;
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
export const INTERNAL = 12;
/** The client's fault (R5.3-7). It is not retried, and does not count against a node or a model version. */
export const INVALID_REQUEST = 13;
/** The client cancelled the request before a model started on it (R5.3-6). Nothing is billed. */
export const CANCELLED = 14;

const INDEFINITE: readonly ErrorCode[] = [UNKNOWN_OUTCOME, INTERNAL];
const RETRYABLE: readonly ErrorCode[] = [
  NO_CAPABLE_NODE,
  OVERLOADED,
  DEADLINE_EXCEEDED,
  CLUSTER_UNREACHABLE,
  NOT_READY,
  UNKNOWN_OUTCOME,
  INTERNAL,
];

export function isDefinite(code: ErrorCode): boolean {
  return !INDEFINITE.includes(code);
}

export function isRetryable(code: ErrorCode): boolean {
  return RETRYABLE.includes(code);
}

/** The reasons for rejecting a candidate. The numbers appear on the wire, so they must never be reused. */
export const REJECTION_CODES = [
  'rejected-none',
  'rejected-model',
  'rejected-memory',
  'rejected-trust',
  'rejected-region',
  'rejected-busy',
  'rejected-draining',
  'rejected-timeout',
  'rejected-refused',
  'rejected-unreachable',
  'rejected-accelerator',
  'rejected-node-type',
  'rejected-ejected',
  'rejected-upstream',
  'rejected-debt',
  'rejected-unpeered',
  'rejected-unexported',
  'rejected-forwarded',
  'rejected-peering-limit',
  'rejected-not-sooner',
  'rejected-ineligible',
  'rejected-pod-data',
  'rejected-rate-limit',
  'rejected-agent-limit',
  'rejected-price',
  'rejected-unsettled',
] as const;
export const REJECTION_REASONS = REJECTION_CODES.map((code) => explain(because(code)));

export type RejectionReason = number;
export const REJECTED_NONE = 0;
export const REJECTED_MODEL = 1;
export const REJECTED_MEMORY = 2;
export const REJECTED_TRUST = 3;
export const REJECTED_REGION = 4;
export const REJECTED_BUSY = 5;
export const REJECTED_DRAINING = 6;
export const REJECTED_SILENT = 7;
export const REJECTED_REFUSED = 8;
export const REJECTED_UNREACHABLE = 9;
export const REJECTED_ACCELERATOR = 10;
export const REJECTED_EJECTED = 12;
export const REJECTED_UPSTREAM = 13;
export const REJECTED_DEBT = 14;
export const REJECTED_UNPEERED = 15;
export const REJECTED_UNEXPORTED = 16;
export const REJECTED_CROSSED = 17;
export const REJECTED_PEERING_LIMIT = 18;
export const REJECTED_NOT_SOONER = 19;
/** The node refused with NO_ELIGIBLE_NODE and gave no rejection reason. */
export const REJECTED_INELIGIBLE = 20;
export const REJECTED_PODS = 21;
export const REJECTED_RATE_LIMIT = 22;
export const REJECTED_AGENT_LIMIT = 23;
export const REJECTED_PRICE = 24;
export const REJECTED_UNSETTLED = 25;

/** The routing stages, in the order in which they are tried. */
export const STAGES = ['local', 'cluster', 'federation'] as const;
export const STAGE_LOCAL = 0;
export const STAGE_CLUSTER = 1;
export const STAGE_FEDERATION = 2;
