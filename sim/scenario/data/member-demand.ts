import { NEVER_US } from '../../../formats/units.ts';
import { sumOf } from '../../base/arithmetic.ts';
import type { ResolvedMembers } from '../aggregate/resolved-members.ts';
import type { ResolvedWorkload } from '../resolved.ts';

/** The quantiles of nearly exponential gaps, in ppm of their mean. */
export const POISSON_GAPS = [0, 280_000, 680_000, 1_360_000, 3_360_000];

type Demand = Pick<
  ResolvedWorkload,
  'members' | 'users' | 'meanGapUs' | 'gapQuantiles' | 'contextTokens' | 'generatedTokens'
>;

/** Returns the rows with their total rate and mean sizes, from which the load on the nodes is computed. */
export function demandOfMembers(members: ResolvedMembers): Demand {
  const requests = sumOf(members.requests, (one) => one);
  const meanSize = (tokens: readonly number[] = []): number[] => {
    const mean = requests === 0 ? 0 : Math.round(sumOf(tokens, (one) => one) / requests);
    return [mean, mean];
  };
  return {
    members,
    users: members.requests.length,
    meanGapUs: Math.min(NEVER_US, Math.max(1, Math.round(members.periodUs / requests))),
    gapQuantiles: POISSON_GAPS,
    contextTokens: meanSize(members.contextTokens),
    generatedTokens: meanSize(members.generatedTokens),
  };
}
