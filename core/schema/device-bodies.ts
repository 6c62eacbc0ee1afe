import { agreementKey } from './key-bodies.ts';
import { name } from './manifest.ts';
import { ERROR_CODES, STAGES } from './outcomes.ts';
import { INFER_FAILURES } from './infer-failures.ts';
import { rejectedCandidates } from './request-bodies.ts';
import { address } from './admission-documents.ts';
import { DISK_CONDITIONS } from './disk-conditions.ts';
import { diskEntryShape, diskKey, MAX_DISK_PAGE, storeShape } from './disk-records.ts';
import {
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
import { reasonShape } from '../wording/reason-shape.ts';
import { podId } from './pod-terms.ts';

export const condition = upTo(DISK_CONDITIONS.length - 1);
/** Requests the page of entries after this key, in key order; '' starts from the beginning. */
export const loadBody = record({ after: diskKey });
export const loadedBody = record({
  entries: list(diskEntryShape, MAX_DISK_PAGE),
  /** The keys in this page whose records fail their checksum. */
  corrupt: list(diskKey, MAX_DISK_PAGE),
  /** The key to pass as `after` for the next page; '' if this is the last page. */
  next: diskKey,
  condition,
});
export const storedBody = record({ condition });
/** The maximum number of pod blobs that a model receives in addition to its prompt. */
export const MAX_CONTEXTS = 256;
/** The prompt of a canary's trial job (R7.2-4). It names no blob: the accelerator supplies a short text of its own. */
export const TRIAL_PROMPT = Object.freeze({ hash: 'trial', sizeBytes: 0, keyId: 0 });
export const inferBody = record({
  model: name,
  /** The version id of a managed model; '' for a pinned one. */
  version: text(128),
  prompt: ref,
  /** The pod data that accompanies the prompt. */
  contexts: list(ref, MAX_CONTEXTS),
  contextTokens: integer,
  maxTokens: integer,
  /** True: send RESPONSE/piece while generating (see `pieceBody`), and INFERRED at the end as usual. */
  isStreamed: trailingField(flag),
  /** The time until the job's deadline. For a stream it applies to the first piece; after that, `MAX_STREAM_US` applies. */
  timeLeftUs: trailingField(integer),
  /** For an agent's step: the most tokens of prompt and output together. */
  budgetTokens: trailingField(integer),
  /** For an agent's step: the public key for which the accelerator encrypts the answer. */
  resultKey: trailingField(agreementKey),
  /** For a stream: the minimum interval between pieces. Null means the parameter's default. */
  pieceUs: trailingField(integer),
});
/** The accelerator's one answer to each INFER, also after a CANCEL. */
const inferredFields = record({
  /** The whole output, including all that pieces have carried. Null if the job failed. */
  answer: optional(ref),
  generatedTokens: integer,
  provider: text(64),
  computedUs: integer,
  /** Why the job failed. With FAILURE_INVALID or FAILURE_TIMED_OUT, this becomes the `detail` of the user's refusal. */
  error: reasonShape(256),
  /** The prompt's tokens, with contexts and template, as the model counted them. Null: use the caller's estimate. */
  promptTokens: trailingField(integer),
  /** If `answer` is null: one of the FAILURE_ constants in `infer-failures.ts`. Null means that the model or the machine failed. */
  failure: trailingField(upTo(INFER_FAILURES.length - 1)),
  /** How long the job waited for the accelerator's memory. It is not part of `computedUs`. Null: not at all, or unknown. */
  waitedUs: trailingField(integer),
});
/** The number of jobs that a model's upstream server runs at once. The driver sends it again whenever it changes. */
export const upstreamSlotsBody = record({ model: text(128), slots: integer });
export type UpstreamSlots = Of<typeof upstreamSlotsBody>;
export const signBody = record({ hash: text(128) });
export const signedBody = record({ signature: text(256) });
/** Asks the driver to connect to an address and verify the key of the node there. A null `peer` accepts any node. */
export const dialBody = record({ peer: optional(peer), address });
export const dialledBody = record({
  /** The verified peer, or null. An unsolicited reply with sequence number 0 reports a refused connection to this peer. */
  peer: optional(peer),
  isReached: flag,
  detail: reasonShape(512),
});
export const routeBody = record({ peer, address });
/** Notes never leave the node, so the limit is generous. */
const MAX_WHY = 16_384;

export const notedBody = record({
  /** The event; see NOTES. */
  note: upTo(63),
  model: text(128),
  /** The peer that the event concerns, or the node itself if there is none. */
  chosen: peer,
  stage: upTo(STAGES.length - 1),
  code: upTo(ERROR_CODES.length - 1),
  rejected: rejectedCandidates,
  /** An explanation, if the other fields are not enough. */
  why: reasonShape(MAX_WHY),
});

export type Load = Readonly<Of<typeof loadBody>>;
export type Store = Readonly<Of<typeof storeShape>>;
export type Loaded = Readonly<Of<typeof loadedBody>>;
export type Stored = Readonly<Of<typeof storedBody>>;
export type Infer = WithOptional<
  Of<typeof inferBody>,
  'isStreamed' | 'timeLeftUs' | 'budgetTokens' | 'resultKey' | 'pieceUs'
>;
export type Inferred = WithOptional<Of<typeof inferredFields>, 'promptTokens' | 'failure' | 'waitedUs'>;
export const inferredBody: Shape<Inferred> = inferredFields;
export type Sign = Readonly<Of<typeof signBody>>;
export type Signed = Readonly<Of<typeof signedBody>>;
export type Dial = Readonly<Of<typeof dialBody>>;
export type Dialled = Readonly<Of<typeof dialledBody>>;
export type Route = Readonly<Of<typeof routeBody>>;
export type Noted = Readonly<Of<typeof notedBody>>;

/** Describes an envelope whose blobs are moving to or from `peer`. The report has that envelope's request id. Only a replica's chunk has a `pod`. */
export const transferringBody = record({ kind: integer, peer, pod: podId, isIncoming: flag });
export type Transferring = Of<typeof transferringBody>;
