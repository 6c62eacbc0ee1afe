import type { ResolvedScenario } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';
import type { Storm } from '../storm.ts';
import { without } from '../../shrinking/smaller-storms.ts';

const ALL_PPM = 1_000_000;

/**
 * What a scenario is about is harm that it plans: a host that loses its disk, captured keys, a region that goes dark. Chance seldom
 * draws that, so under half of the seeds it comes, too, and meets whatever else is drawn. Who is malicious by plan is so instead of others,
 * and under half of these seeds as often as it can be.
 */
export function drawOwnHarm(
  { faults: planned, malice = [], swarm }: ResolvedScenario,
  seed: number,
): Pick<Storm, 'faults' | 'malice'> {
  const draw = diceFor(seed, 'ownHarm');
  if (swarm !== undefined || draw(1) === 0) return { faults: [], malice: [] };
  // That it comes is no condition here: calm may come first.
  const faults = planned.map((fault) => without(fault, 'mustFire'));
  const isWorse = draw(1) === 0;
  return { faults, malice: isWorse ? malice.map((one) => ({ ...one, sharePpm: ALL_PPM })) : malice };
}
