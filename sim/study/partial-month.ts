/** Users pay early in a month and operators spend late, so a run that ends mid-month cannot compare the two. */
import { monthOf, startOfMonth } from '../../core/economy/billing/calendar.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Measurement } from './metric.ts';

const MONTHLY = ['pay, % of income', 'costs covered, %'];

/** Returns the end of the last billing month, if a message-level run stops over a tenth of a month earlier. */
export function findMissedMonthEndUs(scenario: ResolvedScenario): number | undefined {
  const { aggregate, clusters, parameters, durationUs } = scenario;
  if (aggregate !== undefined || clusters.every(({ economy }) => economy === undefined)) return undefined;
  const month = monthOf(parameters, WALL_EPOCH_US + durationUs - 1);
  const [fromUs, untilUs] = [month, month + 1].map((one) => startOfMonth(parameters, one) - WALL_EPOCH_US);
  return untilUs - durationUs < (untilUs - fromUs) / 10 ? undefined : untilUs;
}

/** Removes the values of the metrics that need whole months, if the last one is incomplete. */
export function withoutPartialMonth(scenario: ResolvedScenario, all: Measurement[]): Measurement[] {
  if (findMissedMonthEndUs(scenario) === undefined) return all;
  return all.map((one) =>
    MONTHLY.some((name) => one.metric.name.endsWith(name)) ? { ...one, value: null } : one,
  );
}
