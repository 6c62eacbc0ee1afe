import type { Now } from '../kernel/time.ts';
import {
  added,
  flag,
  integer,
  late,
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
import { priorityShape } from './priority.ts';

/** No request lives longer (R5.3-3). */
export const MAX_DEADLINE_US = 60_000_000;
/** A stream may continue for this long after its first piece (R5.3-5). */
export const MAX_STREAM_US = 600_000_000;
/** The accelerator sends at most one piece of a job in this interval. */
export const PIECE_INTERVAL_US = 100_000;
/** A stream that has begun ends with an error if no piece arrives for this long. */
export const STREAM_STALL_US = 60_000_000;
/** Wall clocks are assumed to differ by no more than this (R5.3-3). */
export const WALL_SKEW_BOUND_US = 30_000_000;

/** Pods that one request can be given besides its prompt. */
export const MAX_PODS_OF_REQUEST = 4;
/** A pod that the model is to be given, and by what permission (R6.2-4). */
export const podOfRequestShape = record({
  owner: peer,
  number: integer,
  /** What its owner was told is done with it: see `Proposed`. */
  plan: text(128),
  permission: optional(permissionShape),
});
export type PodOfRequest = Readonly<Of<typeof podOfRequestShape>>;

const terms = {
  model: name,
  prompt: ref,
  /** The asker's estimate of the prompt's tokens. The model's own count replaces it in the answer. */
  contextTokens: integer,
  /** The most tokens to generate; 0 means no limit but the model's. */
  maxTokens: integer,
  /** The least effective trust of a node that may see the prompt, 1 … 4. */
  minTrust: upTo(4),
  /** Regions in which the prompt may be computed on, as path prefixes; R6.1-2. */
  allowedRegions: list(name, 32),
  /** Data of pods that the model is given, too: they do not leave their cluster, nor does what asks for them. */
  pods: list(podOfRequestShape, MAX_PODS_OF_REQUEST),
  /** The deadline, twice (R5.3-3): what is left of it here, and when it is by the wall clock of the origin. */
  timeLeftUs: upTo(MAX_DEADLINE_US),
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
const specWithStream = record({ ...terms, isStreamed: added(flag) });
/** What is asked for: an answer of a model to a prompt, and what whoever computes it must be. */
export const requestSpecShape: Shape<RequestSpec> = specWithStream;
export type RequestSpec = WithOptional<Of<typeof specWithStream>, 'isStreamed'>;

/** The same for who is to compute it: gateways say how well it is protected, and people cannot. */
export const runShape = record({ ...terms, priority: late(priorityShape), isStreamed: added(flag) });
export type Run = RequestSpec & Partial<Pick<Of<typeof runShape>, 'priority'>>;

/** Whether no clock that is within the assumed bound could still show that there is time (R5.3-3). */
export function isTooLate(spec: RequestSpec, now: Now): boolean {
  return now.wallUs >= spec.notAfterWallUs + WALL_SKEW_BOUND_US;
}
