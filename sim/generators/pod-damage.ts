import type { ResolvedScenario } from '../scenario/resolved.ts';
import { drawUntil, mayLosePods, type Profile } from './profiles.ts';
import { drawLostRecords } from './pods/lost-records.ts';
import type { TargetedFaults } from './pods/targeted-faults.ts';
import { drawChunkFaults } from './pods/transfers.ts';

/**
 * Samples the episodes that damage chunks and records. Most seeds keep their damage to one host, so a seed that may
 * damage several always has such an episode.
 */
export function drawDamage(scenario: ResolvedScenario, seed: number, profile: Profile): TargetedFaults[] {
  const draw = (one: number): TargetedFaults[] => [
    drawChunkFaults(scenario, one),
    drawLostRecords(scenario, one),
  ];
  if (!mayLosePods(profile, seed)) return draw(seed);
  return drawUntil(seed, draw, (episodes) =>
    episodes.some(({ faults }) => faults.some((one) => 'nodes' in one && one.nodes.length > 1)),
  );
}
