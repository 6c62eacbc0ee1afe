/**
 * Judges the requests that are still open when a run ends.
 *
 * Counting them as misses blames the service for the end of the run. Leaving them all out flatters it, because the slowest
 * requests are the most likely to be open. Counting only the certain misses is too harsh, because a miss shows long before a
 * success does. So a stream that is well under way is judged as if it kept its pace, and any other request counts only if it
 * is already late.
 */
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { ResolvedObjective } from '../scenario/base/serving-schema.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { bytesPerTokenOf } from './token-bytes.ts';
import { isWarmUp, objectiveOf } from './token-timings.ts';

/** A stream's pace is measured over at least this many tokens, so that one slow step does not decide it. */
const MIN_PACE_TOKENS = 50;

/** Returns true if the metrics count the request, and its user still waits for the answer. */
export function isCutOff(request: UserRequest, scenario: ResolvedScenario): boolean {
  return request.code < 0 && !request.isCancelled && !isWarmUp(request, scenario);
}

/** Returns the time at which a stream would end at its pace so far, or null if too little of it has arrived. */
export function projectEndUs(request: UserRequest): number | null {
  const { firstTokenUs, lastPieceUs, streamedBytes, outputTokens, want } = request;
  const tokens = streamedBytes / bytesPerTokenOf(want);
  if (firstTokenUs === null || tokens < MIN_PACE_TOKENS) return null;
  return firstTokenUs + ((lastPieceUs - firstTokenUs) * (outputTokens - 1)) / (tokens - 1);
}

/** Returns true if an open stream, at its pace so far, lasts longer than the protocol allows. */
export function willExceedStreamLimit(request: UserRequest, nowUs: number): boolean {
  const endUs = Math.max(nowUs, projectEndUs(request) ?? nowUs);
  return endUs - (request.firstTokenUs ?? nowUs) > MAX_STREAM_US;
}

/** Returns whether an open request meets its objective. Null if it has none, was cancelled, or it is too early to tell. */
export function judgeOpenRequest(
  request: UserRequest,
  scenario: ResolvedScenario,
  nowUs: number,
  askedUs = request.askedUs,
): boolean | null {
  const objective = objectiveOf(scenario, request.workload);
  if (objective === undefined || request.isCancelled) return null;
  const projectedUs = projectEndUs(request);
  const endUs = Math.max(nowUs, projectedUs ?? nowUs);
  if (willExceedStreamLimit(request, nowUs) || wouldMiss(request, objective, askedUs, endUs)) return false;
  return projectedUs === null ? null : true;
}

/** Returns true if an open request would miss the objective by ending at `endUs`. */
export function wouldMiss(
  request: UserRequest,
  objective: ResolvedObjective,
  askedUs: number,
  endUs: number,
): boolean {
  const firstTokenUs = request.firstTokenUs ?? endUs;
  const steps = request.outputTokens - 1;
  return (
    endUs - askedUs > (objective.latencyUs ?? Infinity) ||
    firstTokenUs - askedUs > (objective.firstTokenUs ?? Infinity) ||
    (steps > 0 && (endUs - firstTokenUs) / steps > (objective.perTokenUs ?? Infinity))
  );
}
