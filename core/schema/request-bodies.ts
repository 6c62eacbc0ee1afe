import { loadShape, name } from './manifest.ts';
import {
  flag,
  integer,
  trailingField,
  list,
  peer,
  record,
  ref,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
  inJsonAs,
} from '../kernel/shape.ts';
import { ERROR_CODES, STAGES, REJECTION_REASONS } from './outcomes.ts';
import { priorityShape } from './priority.ts';
import { requestSpecShape } from './request-spec.ts';
import { reasonShape } from '../wording/reason-shape.ts';

export const rejectedCandidateShape = record({
  peer,
  cluster: name,
  reason: upTo(REJECTION_REASONS.length - 1),
});
/** A rejected candidate and the reason. If there is no specific peer, the reporting node names itself. */
export type RejectedCandidate = Readonly<Of<typeof rejectedCandidateShape>>;
export const MAX_REJECTED = 64;
export const rejectedCandidates = list(rejectedCandidateShape, MAX_REJECTED);

export const findBody = record({
  model: name,
  withBridges: flag,
  /** The caller's filters. Candidates that pass them are listed first (R3-4). */
  minTrust: upTo(4),
  allowedRegions: list(name, 32),
});
export type Find = Readonly<Of<typeof findBody>>;

/** The price of 1,000 tokens that one cluster computes for another, in millionths of the currency. */
export const crossingPriceShape = record({ currency: text(8), micros: integer });
export type CrossingPrice = Readonly<Of<typeof crossingPriceShape>>;

export const crossBody = record({
  want: requestSpecShape,
  path: list(name, 8),
  /** For spillover, the expected wait in the origin cluster. Null unless the request is an offer. */
  waitUs: trailingField(integer),
  priority: trailingField(priorityShape),
  /** For spillover, the completion time to beat. */
  withinUs: trailingField(integer),
  /** The price that the calling cluster will pay (R2-9). Null within a cluster, and if the request is free. */
  price: trailingField(crossingPriceShape),
});
export type Cross = WithOptional<Of<typeof crossBody>, 'priority' | 'withinUs' | 'price'>;

export const candidateShape = record({
  peer,
  region: name,
  /** The node's effective trust level (R4-4). */
  trust: upTo(4),
  gpuMemoryBytes: integer,
  /** True if the model is installed, and not merely supported (R4-5). */
  isOffered: flag,
  isLoaded: flag,
  load: loadShape,
  ageUs: integer,
});
export type Candidate = Readonly<Of<typeof candidateShape>>;
export const MAX_CANDIDATES = 32;
export const MAX_BRIDGES = 8;
export const foundShape = record({
  candidates: list(candidateShape, MAX_CANDIDATES),
  bridges: list(peer, MAX_BRIDGES),
  isModelKnown: flag,
});
/** An attempt that a node is working on, and the number of jobs before it in a compute node's queue. */
const openCallShape = record({
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  ahead: integer,
});
export type OpenCall = Readonly<Of<typeof openCallShape>>;
export const MAX_OTHER_CALLS = 127;
export const workingBody = record({
  by: peer,
  ahead: integer,
  /** The receiver's further open requests at the sender. Users and conformance testers get a message for each. */
  others: trailingField(list(openCallShape, MAX_OTHER_CALLS)),
});
/**
 * RESPONSE/piece: the next part of a streamed answer (R5.3-5).
 *
 * The ACCELERATOR sends pieces to its node under the id of the INFER, numbered from 0, at most one every `pieceUs`,
 * and none after INFERRED. A piece may have empty text, as a keep-alive. Each hop relays it under the request's id, and the
 * gateway sends the user pieces in order, each once. The last pieces may never arrive, and a short answer may have none: the
 * ANSWER is always whole, so the client takes the rest from it.
 *
 * A stream that has begun ends with ANSWER, or with one of these refusals, and then is not billed: UNKNOWN_OUTCOME (a node or
 * link failed), DEADLINE_EXCEEDED (`MAX_STREAM_US` or `STREAM_STALL_US`), CONSENT_REQUIRED or INVALID_REQUEST.
 */
const pieceFields = record({
  index: integer,
  content: ref,
  /** The serving node, for response headers that precede the answer. The compute node sets it on piece 0. */
  source: trailingField(record({ servedBy: peer, cluster: name, region: name })),
  /** The execution provider. The accelerator may set it on piece 0, and it is relayed unchanged. */
  provider: trailingField(text(64)),
  /** Identifies the run of the model. The compute node sets it, here and in the answer. */
  run: trailingField(integer),
});
export type Piece = WithOptional<Of<typeof pieceFields>, 'source' | 'provider' | 'run'>;
export const pieceBody: Shape<Piece> = pieceFields;
/** A compute node keeps this many pieces of a job for a RESEND, and a gateway buffers this many. They cover a pause at the default `pieceUs`. */
export const MAX_KEPT_PIECES = 512;
/** REQUEST/resend: a gateway has missed pieces, and asks the compute node, hop by hop, for those from this index on. */
export const resendBody = record({ index: integer });
export type Resend = Readonly<Of<typeof resendBody>>;
/**
 * REQUEST/cancel (R5.3-6).
 *
 * The user sends it to the gateway under the id and `attempt` of its ASK, and the nodes pass it on until it takes effect. The user
 * still gets one outcome: an ordinary ANSWER with the partial output if a model had started, and otherwise CANCELLED (not billed).
 *
 * The compute node sends it to the ACCELERATOR under the id of the INFER (`n` names the job). The accelerator does not reply
 * to it. It ends the job within a second and answers the INFER with the partial answer. It ignores a CANCEL for an unknown job.
 */
export const cancelBody = record({
  /** Between nodes only: the sender has stopped waiting, so the output is discarded. A gateway ignores it in a user's CANCEL. */
  isAbandoned: trailingField(flag),
});
export type Cancel = WithOptional<Of<typeof cancelBody>, 'isAbandoned'>;
const answerFields = record({
  answer: ref,
  /** The prompt's tokens as the model counted them, or the caller's estimate if it did not. */
  contextTokens: integer,
  generatedTokens: integer,
  servedBy: peer,
  cluster: name,
  region: name,
  stage: upTo(STAGES.length - 1),
  /** The name of the execution provider, as the accelerator reports it. */
  provider: text(64),
  queuedUs: integer,
  computedUs: integer,
  /** Set for a streamed request. It identifies the run that produced the answer and its pieces. */
  run: trailingField(integer),
});
export const answerBody: Shape<Answer> = answerFields;
/** Long enough for a sentence with three names of the maximum length. */
export const MAX_DETAIL = 512;
export const refusedShape = record({
  code: upTo(ERROR_CODES.length - 1),
  retryAfterUs: integer,
  detail: reasonShape(MAX_DETAIL),
  rejected: inJsonAs('struck', rejectedCandidates),
});

export type Found = Readonly<Of<typeof foundShape>>;
export type Working = WithOptional<Of<typeof workingBody>, 'others'>;
export type Answer = WithOptional<Of<typeof answerFields>, 'run'>;
export type Refused = Readonly<Of<typeof refusedShape>>;
