import { formatDuration } from '../../formats/units.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** Users may miss this share of a month without a warning. */
const NEGLIGIBLE = 0.1;

/** Returns the number of months that metrics exclude. At least one month remains. */
export function countWarmUpMonths({ warmUpUs = 0, aggregate }: ResolvedScenario): number {
  return Math.min(aggregate!.months - 1, Math.round(warmUpUs / aggregate!.monthUs));
}

/** Returns a warning for each time that does not fit the monthly steps. */
export function listCalendarWarnings(scenario: ResolvedScenario): string[] {
  const { durationUs, clusters, workloads } = scenario;
  const { months, monthUs } = scenario.aggregate!;
  const endUs = months * monthUs;
  const warnings: string[] = [];
  const remedy = `use a multiple of ${formatDuration(monthUs)}`;
  const wholeCharge = "an incomplete month has a whole month's fixed charge and churn";
  if (durationUs > endUs)
    warnings.push(
      `duration: the last ${formatDuration(durationUs - endUs)} are not a whole month, and are left out; ${remedy}`,
    );
  if (durationUs < endUs && workloads.length > 0) warnings.push(`duration: ${wholeCharge}; ${remedy}`);
  const warmUp = countWarmUpMonths(scenario);
  if ((scenario.warmUpUs ?? 0) !== warmUp * monthUs)
    warnings.push(`warmUp: it is rounded to ${warmUp} of the ${months} months; ${remedy}`);
  const billed = workloads.filter(({ cluster }) => clusters.find(({ name }) => name === cluster)!.economy);
  if (billed.some(({ fromUs }) => fromUs % monthUs > NEGLIGIBLE * monthUs))
    warnings.push(`users.from: ${wholeCharge}; ${remedy}`);
  if (durationUs >= endUs && billed.some(({ untilUs }) => (endUs - untilUs) % monthUs > NEGLIGIBLE * monthUs))
    warnings.push(`users.until: ${wholeCharge}; ${remedy}`);
  return warnings;
}
