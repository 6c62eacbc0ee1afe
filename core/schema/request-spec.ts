import { MINUTE_US, type Now } from '../kernel/time.ts';
import {
  addedField,
  flag,
  integer,
  trailingField,
  list,
  optional,
  peer,
  record,
  ref,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
} from '../kernel/shape.ts';
import { name } from './manifest.ts';
import { permissionShape } from './consent-documents.ts';
import { PARAMETERS, type Parameters } from './parameters.ts';
import { priorityShape } from './priority.ts';

/** The longest deadline of a request that reads or writes pods, and of an agent's step (R5.3-3). */
export const MAX_DEADLINE_US = 60_000_000;
/** A stream may continue for this long after its first piece (R5.3-5). */
export const MAX_STREAM_US = 600_000_000;
/** A stream that has begun ends with an error if no piece arrives for this long. */
export const STREAM_STALL_US = 60_000_000;
/** A running answer survives a pause of this length on any hop (R5.3-5). */
const MAX_PAUSE_US = 30_000_000;
/** The time that a connection needs after a pause to deliver messages again. */
const RECONNECT_US = 5_000_000;
/** Wall clocks are assumed to differ by no more than this (R5.3-3). */
export const WALL_SKEW_BOUND_US = 30_000_000;

export const MAX_PODS_OF_REQUEST = 4;
/** A pod that the model receives, with the permission to use it (R6.2-4). */
const podOfRequestShape = record({
  owner: peer,
  number: integer,
  /** The plan to which the owner consented; see `Proposed`. */
  plan: text(128),
  permission: optional(permissionShape),
});
export type PodOfRequest = Readonly<Of<typeof podOfRequestShape>>;

const terms = {
  model: name,
  prompt: ref,
  /** The caller's estimate of the prompt's tokens. The model's own count replaces it in the answer. */
  contextTokens: integer,
  /** The most tokens to generate; 0 means no limit but the model's. */
  maxTokens: integer,
  /** The minimum effective trust level, from 1 to 4, of a node that may see the prompt. */
  minTrust: upTo(4),
  /** The regions in which the prompt may be processed, as path prefixes (R6.1-2). */
  allowedRegions: list(name, 32),
  /** The pods that the model receives with the prompt. A request with pods never leaves its cluster. */
  pods: list(podOfRequestShape, MAX_PODS_OF_REQUEST),
  /** The deadline in two forms: the time remaining at this hop, and the origin's wall-clock time (R5.3-3). */
  timeLeftUs: upTo(PARAMETERS.maxDeadlineUs.most),
  notAfterWallUs: integer,
};
/**
 * `isStreamed: true` asks for the answer in pieces (see `pieceBody`). Leave it out otherwise.
 *
 * Once a piece has left the gateway, the request's id (its key) is used up until two minutes after the stream ends (R5.3-5).
 * An ASK with that id and the same envelope `attempt` is a retransmission, and gets WORKING or the same outcome. An ASK with
 * ANOTHER `attempt` is a new call that reuses the key, and is refused with INVALID_REQUEST under that attempt. So a client
 * must give each call that repeats a key a new `attempt`.
 */
const specWithStream = record({
  ...terms,
  isStreamed: addedField(flag),
  /**
   * An opaque hash that the turns of one caller's conversation share (R6.1-7). Gateways and bridges prefer the peer that
   * served the last turn. It grants no access to a prompt cache, and compute nodes do not receive it.
   */
  conversation: addedField(integer),
  /** True if the client may retry the request with another `notAfterWallUs`, because it has given no expiry time (R2-7). */
  hasNoExpiry: addedField(flag),
});
/** An inference request: a model, a prompt, and the constraints on the node that may serve it. */
export const requestSpecShape: Shape<RequestSpec> = specWithStream;
export type RequestSpec = WithOptional<
  Of<typeof specWithStream>,
  'isStreamed' | 'conversation' | 'hasNoExpiry'
>;

/** The request as sent to a compute node. It adds the priority, which gateways set and users cannot. */
export const runShape = record({
  ...terms,
  priority: trailingField(priorityShape),
  isStreamed: addedField(flag),
});
export type Run = RequestSpec & Partial<Pick<Of<typeof runShape>, 'priority'>>;

/** Returns the longest deadline that a node allows for this request (R5.3-3). */
export function deadlineLimitUs({ pods }: RequestSpec, { maxDeadlineUs }: Parameters): number {
  return pods.length > 0 ? MAX_DEADLINE_US : maxDeadlineUs;
}

/**
 * Returns how much longer than `rememberUs` a gateway must recognise duplicates of a request that expires in `leftUs`.
 * `rememberUs` alone covers a deadline of one minute and the clock skew.
 */
export function extraRememberUs(leftUs: number, { maxDeadlineUs }: Parameters): number {
  return Math.max(0, Math.min(leftUs, maxDeadlineUs) - MINUTE_US);
}

/** Returns the silence after which a node gives up the caller or the source of a running answer (R5.3-5). */
export function pauseLimitUs({ silenceUs }: Parameters): number {
  // `silenceUs` covers the gaps between keep-alives before and after the pause.
  return MAX_PAUSE_US + RECONNECT_US + silenceUs;
}

/** Returns true if the deadline has passed even when allowing for the maximum clock skew (R5.3-3). */
export function isTooLate(spec: RequestSpec, now: Now): boolean {
  return now.wallUs >= spec.notAfterWallUs + WALL_SKEW_BOUND_US;
}
