import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { added, flag, integer, list, peer, record, shared, text, upTo, type Of } from '../kernel/shape.ts';
import { orderOf, priorityShape, type Priority } from '../schema/priority.ts';
import { requestSpecShape } from '../schema/request-spec.ts';
import { MAX_KEPT_PIECES, pieceBody, REFUSED } from '../schema/kinds.ts';
import { agreementKey } from '../schema/key-kinds.ts';
import type { ErrorCode } from '../schema/outcomes.ts';
import type { Node } from './node.ts';
import { fetchesShape } from './pod-context.ts';

/** Why the accelerator was told to stop a job: the user cancelled and gets the partial answer, or the output is no longer wanted. */
export const STOP_AND_ANSWER = 0;
export const STOP_AND_DISCARD = 1;

/** A request to run a model, from acceptance to its answer. */
export const jobShape = record({
  /** Names the job to the accelerator. */
  number: integer,
  asker: peer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  want: shared(requestSpecShape),
  acceptedUs: integer,
  deadlineUs: integer,
  isStarted: flag,
  /** Of a model that moves, the version that it runs, once it has started; '' otherwise. */
  version: text(128),
  startedUs: integer,
  /** What it is given of pods, by pod. */
  fetches: fetchesShape,
  priority: added(priorityShape),
  /** For an agent's step: the tokens that the agent has left. */
  budgetTokens: added(integer),
  /** The latest pieces of a stream. */
  pieces: added(list(shared(pieceBody), MAX_KEPT_PIECES)),
  stop: added(upTo(STOP_AND_DISCARD)),
  /** For an agent's step: the key for which its result is encrypted. */
  resultKey: added(agreementKey),
});
export type Job = Of<typeof jobShape>;
/** The terms that an agent's plan adds to the job of one of its steps. */
export type StepTerms = Readonly<Pick<Job, 'budgetTokens' | 'resultKey'>>;

/** Whether the envelope is about this job. A discarded job matches nothing, so asking again starts a new one. */
export function isSame(job: Job, envelope: Envelope): boolean {
  return (
    job.n === envelope.n &&
    job.origin === envelope.origin &&
    job.originBoot === envelope.originBoot &&
    job.asker === envelope.from &&
    job.attempt === envelope.attempt &&
    job.stop !== STOP_AND_DISCARD
  );
}

/** Where a new one comes in: behind all that are at work, or protected as well. */
export function placeFor(jobs: readonly Job[], priority: Priority | null): number {
  const place = jobs.findIndex((job) => !job.isStarted && orderOf(job.priority) > orderOf(priority));
  return place < 0 ? jobs.length : place;
}

/** Of those that wait, the last that would be served. −1: nobody waits. */
export function leastProtected(jobs: readonly Job[]): number {
  return jobs.findLastIndex(({ isStarted }) => !isStarted);
}

/** Whether somebody waits who is less protected than a request for which there is no room. */
export function mayTakePlace(jobs: readonly Job[], priority: Priority | null): boolean {
  const last = jobs[leastProtected(jobs)];
  return last !== undefined && orderOf(last.priority) > orderOf(priority);
}

/** A job that waits or is at work. */
export function findJob(
  jobs: readonly Job[],
  { origin, originBoot, n }: RequestId,
  attempt: number,
): Job | undefined {
  return jobs.find(
    (job) => job.attempt === attempt && job.n === n && job.origin === origin && job.originBoot === originBoot,
  );
}

/** The shortest wait that a refusal advises before a retry. */
export const LEAST_RETRY_US = 100_000;

export function sendRefusal(
  node: Node,
  out: Outbox,
  job: Job,
  code: ErrorCode,
  retryAfterUs: number,
  detail: string,
): void {
  const body = { code, retryAfterUs, detail, struck: [] };
  out.send(REFUSED, node.self, job.asker, job.origin, job.originBoot, job.n, job.attempt, body);
}

type RequestId = Pick<Envelope, 'origin' | 'originBoot' | 'n'>;
