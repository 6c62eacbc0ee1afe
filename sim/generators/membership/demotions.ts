import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

const LONGEST_US = 20 * SECOND_US;
const COMMUNITY = 3;
const VERIFIED = 4;

/** Temporarily demotes up to three nodes: in half of the seeds if some nodes have low trust, and otherwise in a sixth. */
export function drawDemotions(
  { nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedOrder[] {
  const draw = randomStream(seed, 'demotions');
  if (untilUs <= fromUs || draw(nodes.some(({ attestedTrust }) => attestedTrust < COMMUNITY) ? 1 : 5) > 0)
    return [];
  return Array.from({ length: 1 + draw(2) }).flatMap((): ResolvedOrder[] => {
    const order = { kind: 'demote', nodes: [nodes[draw(nodes.length - 1)].name] } as const;
    const atUs = fromUs + draw(untilUs - fromUs - 1);
    return [
      { ...order, atUs, level: 1 + draw(2) },
      { ...order, atUs: Math.min(atUs + 1 + draw(LONGEST_US), untilUs), level: VERIFIED },
    ];
  });
}

/** Crashes a member of the first demoted node's cluster until the demotion is lifted, so that it returns with a stale ruling. */
export function drawMissedRuling(
  { nodes }: ResolvedScenario,
  [demoted, lifted]: readonly ResolvedOrder[],
  seed: number,
): ResolvedFault[] {
  if (demoted?.kind !== 'demote') return [];
  const draw = randomStream(seed, 'missedRulings');
  const { cluster } = nodes.find(({ name }) => name === demoted.nodes[0])!;
  const members = nodes.filter((node) => node.cluster === cluster);
  const atUs = Math.max(demoted.atUs, lifted.atUs - SECOND_US);
  return [
    {
      kind: 'crash',
      atUs,
      untilUs: lifted.atUs + SECOND_US,
      nodes: [members[draw(members.length - 1)].name],
    },
  ];
}
