/** Refuses intervals so short that a run would never end, such as `heartbeat: 1us`. */
import { SECOND_US } from '../../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS, type ParameterName, type Parameters } from '../../../core/schema/parameters.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';
import type { WorkloadContext } from '../places/workload-context.ts';
import { keyOfParameter } from './parameters-schema.ts';

/** The parameters that set how often a node's periodic timers fire. */
const NODE_TIMERS: readonly ParameterName[] = [
  'heartbeatUs',
  'sweepUs',
  'workingUs',
  'modelRoundUs',
  'conductSaveUs',
  'exchangeUs',
  'sessionUs',
  'offersUs',
  'clusterRoundUs',
  'probeUs',
  'gossipUs',
  'syncUs',
  'pollTicketUs',
  'podRenewUs',
  'podPushUs',
  'podRepairUs',
];
const MAX_FIRINGS = 100_000_000;
/** The most billing periods of a run. Every balance adds up the months, and the days of the last one. */
const MAX_PERIODS = { billingDayUs: 100_000, billingMonthUs: 1_000 } as const;

/** Intervals near their defaults are always accepted, so that the limits do not restrict a run's length or size. */
export function checkTimers(
  changed: Partial<Parameters>,
  place: SourcePath,
  { durationUs, nodes, problems }: Pick<WorkloadContext, 'durationUs' | 'nodes' | 'problems'>,
): void {
  // An invalid duration has its own error.
  if (problems.isAggregate || durationUs === Number.MAX_SAFE_INTEGER) return;
  const check = (name: ParameterName, leastUs: number, describe: (us: number) => string): void => {
    const us = changed[name] ?? 0;
    if (us > 0 && us < leastUs)
      problems.add(
        place.at(keyOfParameter(name)),
        describe(us),
        `at least ${formatDuration(Math.ceil(leastUs))}, or a shorter run`,
      );
  };
  const nodeTimeUs = [...nodes.values()].reduce((sum, own) => sum + (own?.length ?? 0), 0) * durationUs;
  for (const name of NODE_TIMERS)
    check(
      name,
      Math.min(nodeTimeUs / MAX_FIRINGS, DEFAULT_PARAMETERS[name] / 10),
      (us) => `the nodes' timers could fire ${Math.floor(nodeTimeUs / us)} times`,
    );
  for (const name of ['billingDayUs', 'billingMonthUs'] as const)
    check(
      name,
      Math.min(durationUs / MAX_PERIODS[name], SECOND_US),
      (us) => `the run would have ${Math.floor(durationUs / us)} billing periods`,
    );
}
