import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import type { Storm } from '../fault-schedule.ts';
import { without } from '../base/sampling.ts';

const ALL_PPM = 1_000_000;

/**
 * In half of the seeds, adds the scenario's own faults, which random sampling would rarely reproduce. The planned
 * adversaries then replace the random ones, and in half of those seeds they attack at every opportunity.
 */
export function drawPlannedFaults(
  { faults: planned, malice: adversaries = [] }: ResolvedScenario,
  seed: number,
): Pick<Storm, 'faults' | 'malice'> {
  const draw = randomStream(seed, 'ownFaults');
  if (draw(1) === 0) return { faults: [], malice: [] };
  // A planned fault need not fire here, because the run may be shortened, or other faults may leave it nothing to affect.
  const faults = planned.map((fault) => without(fault, 'mustFire'));
  const alwaysAttacks = draw(1) === 0;
  return {
    faults,
    malice: alwaysAttacks ? adversaries.map((one) => ({ ...one, sharePpm: ALL_PPM })) : adversaries,
  };
}
