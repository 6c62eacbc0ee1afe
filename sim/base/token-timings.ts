import { OK } from '../../core/schema/outcomes.ts';
import type { UserRequest } from '../people/users/users.ts';
import type { ResolvedObjective } from '../scenario/base/serving-schema.ts';

/**
 * Returns the mean time per output token after the first, in µs. It is null unless a stream was answered with at least two tokens.
 * Only the first piece and the answer are timed, so the number of pieces does not matter.
 */
export function timePerToken({ firstTokenUs, endedUs, answer }: UserRequest): number | null {
  if (firstTokenUs === null || answer === null || answer.generatedTokens < 2) return null;
  return Math.round((endedUs - firstTokenUs) / (answer.generatedTokens - 1));
}

/** Returns null if there is no objective, or if the request is open or was cancelled. A failure misses the objective. */
export function isWithinObjective(request: UserRequest, objective?: ResolvedObjective): boolean | null {
  const { code, askedUs, firstTokenUs, endedUs, isCancelled } = request;
  if (objective === undefined || code < 0 || isCancelled) return null;
  return (
    code === OK &&
    endedUs - askedUs <= (objective.latencyUs ?? Infinity) &&
    (firstTokenUs ?? endedUs) - askedUs <= (objective.firstTokenUs ?? Infinity) &&
    (timePerToken(request) ?? 0) <= (objective.perTokenUs ?? Infinity)
  );
}
