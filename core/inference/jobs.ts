import type { Envelope } from '../kernel/envelope.ts';
import { optional, flag, integer, list, peer, record, shared, text, upTo, type Of } from '../kernel/shape.ts';
import type { Now } from '../kernel/time.ts';
import { orderOf, priorityShape, type Priority } from '../schema/priority.ts';
import { requestSpecShape } from '../schema/request-spec.ts';
import { MAX_KEPT_PIECES, pieceBody, REFUSED, type RejectedCandidate } from '../schema/kinds.ts';
import { inferredBody } from '../schema/device-bodies.ts';
import { agreementKey } from '../schema/key-bodies.ts';
import type { ErrorCode } from '../schema/outcomes.ts';
import type { Step } from './node.ts';
import { fetchesShape } from './pod-context.ts';
import type { Reason } from '../wording/reason.ts';

/** Ways to stop a running job: return the partial answer (the user cancelled), or discard the output. */
export const STOP_AND_ANSWER = 0;
export const STOP_AND_DISCARD = 1;

/** A request to run a model, from acceptance to its answer. */
export const jobShape = record({
  /** The job's id in messages to the accelerator. */
  number: integer,
  asker: peer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  /** When the job ends, unless its caller sends a keep-alive first. */
  callerLostAtUs: integer,
  want: shared(requestSpecShape),
  acceptedUs: integer,
  deadlineUs: integer,
  isStarted: flag,
  /** The job's place in the round robin between members with equally many running jobs. */
  turn: integer,
  /** The version that a started job runs, if the model is managed by the model host; otherwise ''. */
  version: text(128),
  startedUs: integer,
  /** The node's `busyUs` when the job started. */
  busyUsAtStart: integer,
  /** The fetch state of each pod that the request uses. */
  fetches: fetchesShape,
  priority: optional(priorityShape),
  /** For an agent's step: the tokens that the agent has left. */
  budgetTokens: optional(integer),
  pieces: optional(list(pieceBody, MAX_KEPT_PIECES)),
  /** The output of a stream that waits for a policy lease: the index of its first unsent piece, and its result. */
  withheldFrom: optional(integer),
  withheldResult: optional(shared(inferredBody)),
  stop: optional(upTo(STOP_AND_DISCARD)),
  /** For an agent's step: the public key with which the result is encrypted. */
  resultKey: optional(agreementKey),
});
export type Job = Of<typeof jobShape>;
/** The terms that an agent's plan adds to the job of one of its steps. */
export type StepTerms = Readonly<Pick<Job, 'budgetTokens' | 'resultKey'>>;

/** Returns true if the envelope refers to this job. Discarded jobs never match, so a retry starts a new job. */
export function isSameJob(job: Job, envelope: Envelope): boolean {
  return (
    job.n === envelope.n &&
    job.origin === envelope.origin &&
    job.originBoot === envelope.originBoot &&
    job.asker === envelope.from &&
    job.attempt === envelope.attempt &&
    job.stop !== STOP_AND_DISCARD
  );
}

/** Returns true if a stream may send no output now, because a lease on one of its pods has run out (R6.1-3). */
export function awaitsLease({ want, fetches }: Job, now: Now): boolean {
  return want.isStreamed === true && fetches.some(({ freshUntilUs }) => now.monoUs >= freshUntilUs);
}

/** Returns the queue position for a new job: behind all jobs that are running or have at least its priority. */
export function queuePositionFor(jobs: readonly Job[], priority: Priority | null): number {
  const place = jobs.findIndex((job) => !job.isStarted && orderOf(job.priority) > orderOf(priority));
  return place < 0 ? jobs.length : place;
}

/** Returns true if a queued job has a lower priority than `priority`, and so may be evicted. */
export function mayEvict(jobs: readonly Job[], priority: Priority | null): boolean {
  const last = jobs.findLast(({ isStarted }) => !isStarted);
  return last !== undefined && orderOf(last.priority) > orderOf(priority);
}

export function findJob(
  jobs: readonly Job[],
  { origin, originBoot, n }: RequestId,
  attempt: number,
): Job | undefined {
  return jobs.find(
    (job) => job.attempt === attempt && job.n === n && job.origin === origin && job.originBoot === originBoot,
  );
}

/** The minimum retry delay in a refusal. */
export const MIN_JOB_RETRY_US = 100_000;

export function sendRefusal(
  { node, out }: Step,
  job: Job,
  code: ErrorCode,
  retryAfterUs: number,
  detail: Reason,
  rejected: RejectedCandidate[] = [],
): void {
  const body = { code, retryAfterUs, detail, rejected };
  out.send(REFUSED, node.self, job.asker, job.origin, job.originBoot, job.n, job.attempt, body);
}

type RequestId = Pick<Envelope, 'origin' | 'originBoot' | 'n'>;
