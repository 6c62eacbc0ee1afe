import { SECOND_US, MS_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedSwarm } from '../../scenario/adversaries/resolved-swarm.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/**
 * Creates three API keys and revokes them early enough for a gateway's lease to expire within the run. Meanwhile, one
 * gateway may be isolated, and a key host may lose the revocation with its disk and be salvaged. Half of the seeds
 * do this in a cluster that bills, and an eighth elsewhere.
 */
export function drawApiKeys(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): { orders: ResolvedOrder[]; faults: ResolvedFault[] } {
  const draw = randomStream(seed, 'apiKeys');
  const { name, economy } = clusters[draw(clusters.length - 1)];
  const own = nodes.filter(({ cluster }) => cluster === name);
  const gateways = own.filter(({ types }) => types.includes('gateway'));
  const createdUs = Math.max(fromUs, 4 * SECOND_US);
  const revokedUs = createdUs + (3 + draw(11)) * SECOND_US;
  if (gateways.length === 0 || revokedUs >= untilUs || draw(economy === undefined ? 7 : 1) > 0)
    return { orders: [], faults: [] };
  const order = { kind: 'createApiKey', clusters: [name] } as const;
  const orders: ResolvedOrder[] = [
    ...[0, 1, 2].map((i) => ({ ...order, atUs: createdUs + i * 300 * MS_US })),
    { kind: 'revokeApiKeys', clusters: [name], atUs: revokedUs },
  ];
  const hosts = own.filter(({ types }) => types.includes('gateway') || types.includes('index'));
  const [gateway, host] = [gateways, hosts].map((some) => some[draw(some.length - 1)].name);
  const atUs = revokedUs - SECOND_US;
  const lostUs = Math.min(untilUs, revokedUs + 8 * SECOND_US);
  const isolate = (from: string[]): ResolvedFault[] => {
    const to = own.map((node) => node.name).filter((other) => !from.includes(other));
    return to.length === 0 ? [] : [{ kind: 'cut', atUs, untilUs, from, to, bothWays: true }];
  };
  const restore: ResolvedFault = { kind: 'restore', atUs, untilUs: lostUs, nodes: [host] };
  const faults = [[], isolate([gateway]), isolate([...new Set([gateway, host])]), [restore]];
  const drawn = faults[draw(3)];
  return { orders, faults: drawn.length === 0 && draw(1) === 0 ? [{ ...restore, isSalvage: true }] : drawn };
}
