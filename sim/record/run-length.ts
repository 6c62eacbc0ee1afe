/** Warns if a run or its warm-up is too short for its answers, and advises times that are long enough. */
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { Distribution } from '../base/distribution.ts';
import { isCutOff, projectEndUs } from '../base/open-requests.ts';
import {
  allowedAnswerUs,
  AMPLE,
  ANSWER_QUANTILE,
  describeAdvice,
  marginUnitUs,
  roundAnswerUs,
  roundUp,
  unitFor,
  type LengthAdvice,
} from '../base/run-times.ts';
import { objectiveOf } from '../base/token-timings.ts';
import { isTraced, sendsUntilUs } from '../base/trace-rows.ts';
import type { Warning } from '../base/warnings.ts';
import { REST_US } from '../scenario/places/workload-context.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';

/** The share of the requests that may be cut off, and of the measured time in which the load may still build up. */
const TOLERATED_SHARE = 0.01;
/** The share of the time in which the load may build up, if the scenario asks for no warm-up. */
const TOLERATED_COLD_SHARE = 0.1;
/** The shortest measured time that gives no warning, in answer times. */
const MIN_MEASURED = 2;

const OVERLOADED =
  'answers are slower than the objective allows, and the load was still building up when measuring began, so a longer run may look worse still';

export function listLengthWarnings(world: World): Warning[] {
  const { scenario, users, nowUs } = world;
  // In a recovery phase, clients send requests until the end on purpose.
  if (nowUs < scenario.durationUs || scenario.calm !== undefined || users.sent === 0) return [];
  const cutOff = users.openRequests().filter((request) => isCutOff(request, scenario)).length;
  const isEndEarly = cutOff > TOLERATED_SHARE * (users.measured.all.ended + cutOff);
  const answerUs = Math.min(estimateAnswerUs(world), longestAnswerUs(scenario));
  const isLoadLow = lacksSteadyLoad(scenario, answerUs);
  if (!isEndEarly && !isLoadLow) return [];
  if (!isEndEarly && isTooSlow(scenario, answerUs))
    return [{ type: 'result', kind: 'overloaded', text: OVERLOADED }];
  const advice = adviseTimes(scenario, roundAnswerUs(answerUs), isLoadLow, isEndEarly);
  return [{ type: 'invalid', kind: 'too-short', text: describeAdvice(advice), advice }];
}

/**
 * Returns true if the times would suffice for answers that meet the objective, but the answers are slower. An overloaded
 * service has no steady load that a longer warm-up could reach, and it misses the objective in any case.
 */
function isTooSlow(scenario: ResolvedScenario, answerUs: number): boolean {
  const allowedUs = scenario.workloads.reduce((most, workload, i) => {
    const objective = objectiveOf(scenario, i);
    if (objective === undefined) return Infinity;
    const isStreamed = (workload.streaming?.streamedPpm ?? 0) > 0;
    return Math.max(most, allowedAnswerUs({ ...workload, isStreamed }, objective));
  }, 0);
  return answerUs > allowedUs && !lacksSteadyLoad(scenario, allowedUs);
}

/** Returns the 95th percentile of the answer times, with estimates for the open requests. */
function estimateAnswerUs({ users, nowUs }: World): number {
  const timesUs = new Distribution();
  timesUs.merge(users.totals.answerUs);
  for (const request of users.openRequests())
    timesUs.add(Math.max(nowUs, projectEndUs(request) ?? nowUs) - (request.firstTokenUs ?? request.askedUs));
  return timesUs.quantile(ANSWER_QUANTILE) ?? 0;
}

function longestDeadlineUs({ workloads }: ResolvedScenario): number {
  return workloads.reduce((most, { deadlineUs }) => Math.max(most, deadlineUs), 0);
}

function longestAnswerUs(scenario: ResolvedScenario): number {
  return Math.max(MAX_STREAM_US, longestDeadlineUs(scenario));
}

/** Returns the times at which the users start, the metrics start, and the users stop. */
function windowOf({
  workloads,
  warmUpUs = 0,
}: ResolvedScenario): Record<'fromUs' | 'measuredUs' | 'untilUs', number> {
  const fromUs = workloads.reduce((least, one) => Math.min(least, one.fromUs), Infinity);
  const untilUs = workloads.reduce((most, one) => Math.max(most, one.untilUs), 0);
  return { fromUs, measuredUs: Math.max(fromUs, warmUpUs), untilUs };
}

/** The load builds up for at least one answer time. Only a scenario with a warm-up or an objective is taken to measure it. */
function lacksSteadyLoad(scenario: ResolvedScenario, answerUs: number): boolean {
  const hasWarmUp = scenario.warmUpUs !== undefined;
  if (!hasWarmUp && scenario.workloads.every((_, i) => objectiveOf(scenario, i) === undefined)) return false;
  const { fromUs, measuredUs, untilUs } = windowOf(scenario);
  const lastUs = scenario.workloads.reduce((most, one) => Math.max(most, sendsUntilUs(one)), 0);
  const spanUs = (hasWarmUp ? lastUs : untilUs) - measuredUs;
  const coldUs = fromUs + answerUs - measuredUs;
  return (
    coldUs > (hasWarmUp ? TOLERATED_SHARE : TOLERATED_COLD_SHARE) * spanUs || spanUs < MIN_MEASURED * answerUs
  );
}

/** Never advises a shorter warm-up, measured time or rest than the scenario has. */
function adviseTimes(
  scenario: ResolvedScenario,
  stepUs: number,
  isLoadLow: boolean,
  isEndEarly: boolean,
): LengthAdvice {
  const { workloads, durationUs } = scenario;
  const answerUs = marginUnitUs(stepUs, longestDeadlineUs(scenario));
  const unitUs = unitFor(answerUs);
  const given = windowOf(scenario);
  const warmUpUs = roundUp(Math.max(given.measuredUs, given.fromUs + AMPLE.warmUp * answerUs), unitUs);
  const spanUs = Math.max(given.untilUs - given.measuredUs, AMPLE.measured * answerUs);
  const untilUs = isLoadLow ? roundUp(warmUpUs + spanUs, unitUs) : given.untilUs;
  const hasStreams = workloads.some(({ streaming }) => (streaming?.streamedPpm ?? 0) > 0);
  const streamUs = hasStreams ? Math.min(MAX_STREAM_US, AMPLE.rest * answerUs) : 0;
  // Retries can outlast the deadline, so a rest that proved too short always grows.
  const restUs = Math.max(
    (isEndEarly ? 2 : 1) * (durationUs - given.untilUs),
    longestDeadlineUs(scenario) + streamUs + REST_US,
  );
  const last = workloads.some((one) => one.untilUs < given.untilUs) ? 'last ' : '';
  return {
    answerUs: stepUs,
    ...(isLoadLow && { warmUpUs }),
    untilUs,
    durationUs: roundUp(untilUs + restUs, unitUs),
    isEndEarly,
    senders: `${last}${workloads.some(isTraced) ? 'traces' : 'users'}`,
  };
}
