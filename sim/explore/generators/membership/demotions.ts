import { SECOND_US } from '../../../../core/kernel/time.ts';
import type { ResolvedOrder } from '../../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

const LONGEST_US = 20 * SECOND_US;
const VERIFIED = 4;

/** In an eighth of the seeds, temporarily demotes up to three nodes. */
export function drawDemotions(
  { nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedOrder[] {
  const draw = randomStream(seed, 'demotions');
  if (untilUs <= fromUs || draw(7) > 0) return [];
  return Array.from({ length: 1 + draw(2) }).flatMap((): ResolvedOrder[] => {
    const order = { kind: 'demote', nodes: [nodes[draw(nodes.length - 1)].name] } as const;
    const atUs = fromUs + draw(untilUs - fromUs - 1);
    return [
      { ...order, atUs, level: 1 + draw(2) },
      { ...order, atUs: Math.min(atUs + 1 + draw(LONGEST_US), untilUs), level: VERIFIED },
    ];
  });
}
