import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** In half of the seeds, invites a conformance tester to up to three nodes. */
export function drawTesters(
  { nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedOrder[] {
  const draw = randomStream(seed, 'testers');
  if (untilUs <= fromUs || draw(3) > 1) return [];
  return Array.from({ length: 1 + draw(2) }, () => ({
    kind: 'inviteTester',
    atUs: fromUs + draw(untilUs - fromUs - 1),
    nodes: [nodes[draw(nodes.length - 1)].name],
  }));
}
