/**
 * Detects runs whose differences from the baseline are neither gains nor losses. For example, a setting can change the
 * people instead of a policy, and someone who wants fewer answers has less surplus under any policy.
 */
import { groups, sum } from 'd3-array';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { hasInvalidRun, type ExploredRun, type PairedRuns } from './plan.ts';

export const INVALID_RUNS =
  'No findings are drawn, because these runs or those of the baseline have invalid figures.';

/** Demand is rounded to whole requests in each cohort. */
const TOLERANCE = 0.001;

/** Returns the settings that decide how people value an answer and respond to its price, as text to compare. */
export function describePreferences({ clusters, workloads, aggregate }: ResolvedScenario): string {
  return JSON.stringify([
    aggregate!.use,
    clusters.map(({ economy }) => {
      const { incomeMicros, inequalityPpm, spendsPpm, worthMicros } = economy?.people ?? {};
      return [incomeMicros, inequalityPpm, spendsPpm, worthMicros];
    }),
    workloads.map(({ contextTokens, generatedTokens, traits }) => [contextTokens, generatedTokens, traits]),
  ]);
}

/** Returns the people and their demand in each cluster, group and fifth of use. */
function listDemand({ cohorts }: ExploredRun): Map<string, number> {
  const parts = groups(cohorts, ({ cluster, group, useQuintile }) =>
    JSON.stringify([cluster, group, useQuintile]),
  );
  return new Map(
    parts.flatMap(([key, own]) => [
      [`people ${key}`, sum(own, ({ people }) => people)],
      [`demand ${key}`, sum(own, ({ demand }) => demand) / sum(own, ({ personMonths }) => personMonths) || 0],
    ]),
  );
}

function hasSameDemand(one: ExploredRun, other: ExploredRun): boolean {
  const [before, after] = [one, other].map(listDemand);
  return [...before.keys(), ...after.keys()].every((key) => {
    const from = before.get(key) ?? 0;
    const to = after.get(key) ?? 0;
    return Math.abs(to - from) <= TOLERANCE * from;
  });
}

/** Returns the reason why differences from the baseline are no gains or losses, or null if they are. */
export function explainIncomparable({ baseline, chosen }: PairedRuns): string | null {
  if (hasInvalidRun([...baseline, ...chosen])) return INVALID_RUNS;
  // People also leave and cash also moves without any change, so only the same months can be compared.
  if (chosen.some((run, i) => run.period !== baseline[i].period))
    return 'These runs cover other months than the baseline, so differences from it are not gains or losses from a policy.';
  const isSame = chosen.every(
    (run, i) => run.preferences === baseline[i].preferences && hasSameDemand(baseline[i], run),
  );
  return isSame
    ? null
    : 'These settings change what people want or can afford, so differences from the baseline are not gains or losses from a policy.';
}
