import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawOne, drawUs } from '../base/sampling.ts';

const CRASHES = 3;

/**
 * In a sixth of the seeds, a billing gateway repeatedly crashes between a write and its acknowledgement. It is back before
 * its users retry, so it serves requests again whose usage records it has already stored.
 */
export function drawUnacknowledgedWrites(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  seed: number,
): ResolvedFault[] {
  const chance = { fromUs, untilUs, draw: randomStream(seed, 'unacknowledgedWrites') };
  const billing = clusters.filter(({ economy }) => economy !== undefined).map(({ name }) => name);
  const gateways = nodes.filter(
    ({ cluster, types }) => billing.includes(cluster) && types.includes('gateway'),
  );
  if (gateways.length === 0 || chance.draw(5) > 0) return [];
  const { name } = drawOne(chance, gateways);
  return Array.from({ length: CRASHES }, (_, i) => untilUs - (i + 1) * 8 * SECOND_US + drawUs(chance, 0, 2))
    .filter((atUs) => atUs >= fromUs)
    .map((atUs) => ({
      kind: 'crash',
      point: 'before-ack',
      atUs,
      untilUs: atUs + 2 * SECOND_US,
      nodes: [name],
    }));
}
