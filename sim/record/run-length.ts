/** Warns if a run or its warm-up is too short for its answers, and advises times that are long enough. */
import { MINUTE_US, SECOND_US } from '../../core/kernel/time.ts';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { formatDuration } from '../../formats/units.ts';
import { Distribution } from '../base/distribution.ts';
import { isCutOff, projectEndUs } from '../base/open-requests.ts';
import { objectiveOf } from '../base/token-timings.ts';
import { isTraced } from '../base/trace-rows.ts';
import type { Warning } from '../base/warnings.ts';
import { REST_US } from '../scenario/places/workload-context.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';
import { WARNING_OPENINGS } from './warning-kinds.ts';

/** The share of the requests that may be cut off, and of the measured time in which the load may still build up. */
const TOLERATED_SHARE = 0.01;
/** The share of the time in which the load may build up, if the scenario asks for no warm-up. */
const TOLERATED_COLD_SHARE = 0.1;
/** The shortest measured time that gives no warning, in answer times. */
const MIN_MEASURED = 2;
/** The advised times, in answer times. They far exceed the limits above, because answers slow down as the load builds up. */
const ADVISED = { warmUp: 4, measured: 6, rest: 4 } as const;

/** Answer times are rounded up to these, so that the runs of a study give few different warnings. */
const STEPS_US = [1, 2, 5, 10, 20, 30, 60, 120, 180, 300].map((seconds) => seconds * SECOND_US);

export function listLengthWarnings(world: World): Warning[] {
  const { scenario, users, nowUs } = world;
  // In a recovery phase, clients send requests until the end on purpose.
  if (nowUs < scenario.durationUs || scenario.calm !== undefined || users.sent === 0) return [];
  const cutOff = users.openRequests().filter((request) => isCutOff(request, scenario)).length;
  const isEndEarly = cutOff > TOLERATED_SHARE * (users.measured.all.ended + cutOff);
  const answerUs = Math.min(estimateAnswerUs(world), longestAnswerUs(scenario));
  const isLoadLow = lacksSteadyLoad(scenario, answerUs);
  if (!isEndEarly && !isLoadLow) return [];
  const stepUs = STEPS_US.find((one) => one >= answerUs) ?? roundUp(answerUs, 5 * MINUTE_US);
  const effects = [
    ...(isLoadLow ? ['the load has too little time to build up, so the service may look too good'] : []),
    ...(isEndEarly
      ? ['requests are still open at the end, so shares are estimates, and latencies omit them']
      : []),
  ];
  const text =
    `${WARNING_OPENINGS['too-short']} for answers that take up to about ${formatTime(stepUs)}: ${effects.join('; ')}. ` +
    adviseTimes(scenario, stepUs, isLoadLow, isEndEarly);
  return [{ type: 'invalid', kind: 'too-short', text }];
}

/** Returns the 95th percentile of the answer times, with estimates for the open requests. */
function estimateAnswerUs({ users, nowUs }: World): number {
  const timesUs = new Distribution();
  timesUs.merge(users.totals.answerUs);
  for (const request of users.openRequests())
    timesUs.add(Math.max(nowUs, projectEndUs(request) ?? nowUs) - (request.firstTokenUs ?? request.askedUs));
  return timesUs.quantile(0.95) ?? 0;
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
  const spanUs = untilUs - measuredUs;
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
): string {
  const { workloads, durationUs } = scenario;
  // Answers near the limit cannot slow down much more, so they need a smaller margin.
  const answerUs = Math.min(stepUs, longestAnswerUs(scenario) / 2);
  const unitUs = answerUs < 20 * SECOND_US ? 10 * SECOND_US : MINUTE_US;
  const given = windowOf(scenario);
  const warmUpUs = roundUp(Math.max(given.measuredUs, given.fromUs + ADVISED.warmUp * answerUs), unitUs);
  const spanUs = Math.max(given.untilUs - given.measuredUs, ADVISED.measured * answerUs);
  const untilUs = isLoadLow ? roundUp(warmUpUs + spanUs, unitUs) : given.untilUs;
  const hasStreams = workloads.some(({ streaming }) => (streaming?.streamedPpm ?? 0) > 0);
  const streamUs = hasStreams ? Math.min(MAX_STREAM_US, ADVISED.rest * answerUs) : 0;
  // Retries can outlast the deadline, so a rest that proved too short always grows.
  const restUs = Math.max(
    (isEndEarly ? 2 : 1) * (durationUs - given.untilUs),
    longestDeadlineUs(scenario) + streamUs + REST_US,
  );
  const warmUp = isLoadLow ? `"warmUp: ${formatTime(warmUpUs)}" and ` : '';
  const duration = `"duration: ${formatTime(roundUp(untilUs + restUs, unitUs))}"`;
  const hasTraces = workloads.some(isTraced);
  const last = workloads.some((one) => one.untilUs < given.untilUs) ? 'last ' : '';
  const until = `give the ${last}${hasTraces ? 'traces' : 'users'} "until: ${formatTime(untilUs)}"`;
  return `Set ${warmUp}${duration}, and ${until}${hasTraces && isLoadLow ? ' and rows for that time' : ''}`;
}

function roundUp(us: number, unitUs: number): number {
  return Math.ceil(us / unitUs) * unitUs;
}

/** Avoids fractions such as 2.55h. */
export function formatTime(us: number): string {
  if (us % MINUTE_US === 0) return `${us / MINUTE_US}min`;
  return us % SECOND_US === 0 ? `${us / SECOND_US}s` : formatDuration(us);
}
