import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import type { Episode } from '../base/bounds.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawMoment, drawOne } from '../base/sampling.ts';

/**
 * In a quarter of the seeds, a peering is renewed and then ended while a bridge is down. The bridge later receives an
 * unknown version together with its revocation. Finally, the clusters peer again.
 */
export function drawMissedRenewal(
  { nodes, peerings }: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  seed: number,
): Episode {
  const chance = { fromUs, untilUs, draw: randomStream(seed, 'missedRenewals') };
  const free = peerings.filter(({ price }) => price === undefined);
  if (free.length === 0 || chance.draw(3) > 0) return {};
  const { between, exports, maxInFlight } = drawOne(chance, free);
  const bridges = nodes.filter(({ cluster, types }) => between.includes(cluster) && types.includes('bridge'));
  const atUs = drawMoment(chance);
  const againUs = atUs + 8 * SECOND_US;
  if (againUs > untilUs || between.some((name) => bridges.every(({ cluster }) => cluster !== name)))
    return {};
  const renewal = { kind: 'peer', between, exports, untilUs: null, maxInFlight } as const;
  return {
    orders: [
      { ...renewal, atUs: atUs + SECOND_US / 2 },
      { kind: 'unpeer', atUs: atUs + SECOND_US, between },
      { ...renewal, atUs: againUs },
    ],
    faults: [{ kind: 'crash', atUs, untilUs: atUs + 2 * SECOND_US, nodes: [drawOne(chance, bridges).name] }],
  };
}
