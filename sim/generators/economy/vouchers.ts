import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type {
  ResolvedFault,
  ResolvedOrder,
  ResolvedScenario,
  ResolvedSwarm,
} from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/**
 * Invites a member at a gateway that may crash during the redemption, fail to store it, or lose it to a restore. Half
 * of the seeds do this in a cluster that bills, and an eighth elsewhere. Half of those add vouchers that must be refused.
 */
export function drawVouchers(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): { orders: ResolvedOrder[]; faults: ResolvedFault[] } {
  const draw = randomStream(seed, 'vouchers');
  const { name, economy } = clusters[draw(clusters.length - 1)];
  const gateways = nodes.filter(({ cluster, types }) => cluster === name && types.includes('gateway'));
  const atUs = Math.max(fromUs, 4 * SECOND_US) + (1 + draw(9)) * SECOND_US;
  if (gateways.length === 0 || atUs + 4 * SECOND_US >= untilUs || draw(economy === undefined ? 7 : 1) > 0)
    return { orders: [], faults: [] };
  const named = [gateways[draw(gateways.length - 1)].name];
  const during = (fromMs: number, untilMs: number) => ({
    nodes: named,
    atUs: atUs + fromMs * MS_US,
    untilUs: atUs + untilMs * MS_US,
  });
  const faults: ResolvedFault[][] = [
    [],
    [{ kind: 'crash', ...during(draw(60), 1_500) }],
    [
      { kind: 'fullDisk', ...during(-500, 2_500) },
      { kind: 'crash', ...during(2_200, 3_500) },
    ],
    [{ kind: 'restore', ...during(-500, 2_500) }],
  ];
  const chosen = faults[draw(3)];
  const kinds = (['inviteMember', 'refuseMember'] as const).slice(0, 1 + draw(1));
  return { orders: kinds.map((kind) => ({ kind, atUs, nodes: named })), faults: chosen };
}
