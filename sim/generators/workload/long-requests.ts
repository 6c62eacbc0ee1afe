import { isTraced } from '../../base/trace-rows.ts';
import { MINUTE_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario, ResolvedSwarm, ResolvedWorkload } from '../../scenario/resolved.ts';
import type { BoundedSchedule } from '../base/bounds.ts';
import { randomStream } from '../base/random-streams.ts';
import { earliestRecoveryUs } from '../base/recovery-phase.ts';
import type { Habits } from './habits.ts';

const MEAN_GAP_US = 4 * SECOND_US;
const SLOW_US = 20 * SECOND_US;
const MEDIAN_JOB_US = 65 * SECOND_US;
const LONGEST_DEADLINE_US = 3 * MINUTE_US;
/** A slow stream would outlast its deadline, and hold its slot during recovery. */
const UNSTREAMED = { streamedPpm: 0, cancelledPpm: 200_000, cancelWithinUs: MINUTE_US, invalidPpm: 0 };

/**
 * In half of the seeds, deadlines exceed a minute, and for a while accelerators are slow enough to need them. The slow
 * jobs must end before the recovery phase, so the run must last about five minutes.
 */
export function drawLongRequests(
  scenario: ResolvedScenario,
  window: ResolvedSwarm,
  seed: number,
  schedule: BoundedSchedule,
): Habits {
  const { workloads, models, parameters } = scenario;
  const users = workloads.find((workload) => !isTraced(workload));
  const nodes = scenario.nodes.filter(({ types }) => types.includes('compute')).map(({ name }) => name);
  if (users === undefined || nodes.length === 0 || randomStream(seed, 'longRequests')(1) > 0) return {};
  const atUs = Math.max(window.fromUs, users.fromUs);
  const untilUs = atUs + SLOW_US;
  const leftUs = Math.floor((earliestRecoveryUs(scenario) - untilUs) / SECOND_US) * SECOND_US;
  const deadlineUs = Math.min(leftUs, LONGEST_DEADLINE_US, parameters.maxDeadlineUs);
  if (deadlineUs <= MEDIAN_JOB_US) return {};
  const speed = Math.min(0.5, medianJobUs(users, models) / MEDIAN_JOB_US);
  const toPpm = 100 * Math.max(1, Math.floor(speed * 10_000));
  if (!schedule.add({ faults: [{ kind: 'slowAccelerator', atUs, untilUs, nodes, toPpm }] })) return {};
  return { askHabits: { meanGapUs: MEAN_GAP_US, deadlineUs }, streaming: UNSTREAMED };
}

function medianJobUs(
  { asks, contextTokens, generatedTokens }: ResolvedWorkload,
  models: ResolvedScenario['models'],
): number {
  const model = models.find(({ name }) => name === asks[0].model);
  if (model === undefined) return SECOND_US;
  const [read, written] = [contextTokens, generatedTokens].map(
    (quantiles) => quantiles[quantiles.length >> 1],
  );
  return (read / model.readTokensPerSecond + written / model.writeTokensPerSecond) * SECOND_US;
}
