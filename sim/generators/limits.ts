import { SECOND_US } from '../../core/kernel/time.ts';
import type { ParameterName, Parameters } from '../../core/schema/parameters.ts';
import { randomStream } from './base/random-streams.ts';

/** Table sizes, budgets and timeouts so small that a short run of a small federation reaches them. */
const TIGHT_RANGES: Readonly<Partial<Record<ParameterName, readonly [number, number]>>> = {
  maxTargets: [1, 2],
  targetForgetUs: [2 * SECOND_US, 6 * SECOND_US],
  breakerPool: [0, 1],
  maxSearches: [2, 4],
  maxPodRequests: [2, 4],
  maxAgents: [1, 2],
  maxEvidence: [1, 1],
  maxHops: [1, 1],
  maxSpeakers: [1, 3],
  clusterChecks: [4, 8],
  nacks: [0, 0],
  leaveAfterUs: [0, SECOND_US / 10],
  drainUs: [SECOND_US, 3 * SECOND_US],
};

/** In a third of the seeds, tightens about half of these limits. */
export function drawLimits(seed: number): Partial<Parameters> {
  const draw = randomStream(seed, 'limits');
  if (draw(2) > 0) return {};
  const drawn = Object.entries(TIGHT_RANGES).filter(() => draw(1) === 0);
  return Object.fromEntries(drawn.map(([name, [least, most]]) => [name, least + draw(most - least)]));
}
