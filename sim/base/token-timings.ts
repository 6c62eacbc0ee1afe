import { OK } from '../../core/schema/outcomes.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { ResolvedObjective } from '../scenario/base/serving-schema.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/**
 * Returns the mean time per output token after the first, in µs. It is null unless a stream was answered with at least two tokens.
 * Only the first piece and the answer are timed, so the number of pieces does not matter.
 */
export function timePerToken({ firstTokenUs, endedUs, answer }: UserRequest): number | null {
  if (firstTokenUs === null || answer === null || answer.generatedTokens < 2) return null;
  return Math.round((endedUs - firstTokenUs) / (answer.generatedTokens - 1));
}

/** Returns true if the request's first attempt was sent during the warm-up. */
export function isWarmUp(request: UserRequest, { warmUpUs = -Infinity }: ResolvedScenario): boolean {
  return (request.first ?? request).askedUs < warmUpUs;
}

export function objectiveOf(scenario: ResolvedScenario, workload: number): ResolvedObjective | undefined {
  return scenario.workloads[workload].objective ?? scenario.objective;
}

/** Returns null if there is no objective, or if the request is open or was cancelled. A failure or a cut answer misses it. */
export function isWithinObjective(
  request: UserRequest,
  scenario: ResolvedScenario,
  askedUs = request.askedUs,
): boolean | null {
  const objective = objectiveOf(scenario, request.workload);
  const { code, firstTokenUs, endedUs, isCancelled } = request;
  if (objective === undefined || code < 0 || isCancelled) return null;
  return (
    code === OK &&
    request.isCut !== true &&
    endedUs - askedUs <= (objective.latencyUs ?? Infinity) &&
    (firstTokenUs ?? endedUs) - askedUs <= (objective.firstTokenUs ?? Infinity) &&
    (timePerToken(request) ?? 0) <= (objective.perTokenUs ?? Infinity)
  );
}
