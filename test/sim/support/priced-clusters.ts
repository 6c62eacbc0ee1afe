import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { clustersInARow } from './row-of-clusters.ts';
import { peeringOf } from './tiny-scenario.ts';

/** France buys computation in Brazil; a month lasts 20 s. */
export function pricedClusters(changes: Partial<ResolvedScenario> = {}): ResolvedScenario {
  const price = { currency: 'EUR', micros: [1_000, 2_000] as const };
  return clustersInARow(['france', 'brazil'], {
    peerings: [{ ...peeringOf('france', 'brazil'), price }],
    parameters: { ...DEFAULT_PARAMETERS, billingMonthUs: 20e6 },
    ...changes,
  });
}
