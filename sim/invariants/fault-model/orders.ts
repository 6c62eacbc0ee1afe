/** The operators' orders that change what a node has to do. */
import type { ResolvedOrder } from '../../scenario/resolved.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Returns true if a node has been given an order of one of these kinds, at or after `sinceUs`. */
export function hadOrder(
  { scenario, nowUs }: World,
  { spec }: Machine,
  kinds: readonly ResolvedOrder['kind'][],
  sinceUs = -Infinity,
): boolean {
  return (scenario.orders ?? []).some(
    (one) =>
      kinds.includes(one.kind) &&
      one.atUs >= sinceUs &&
      one.atUs <= nowUs &&
      'nodes' in one &&
      one.nodes.includes(spec.name),
  );
}

/** Only a restart ends a drain. */
export function isDrained(world: World, machine: Machine): boolean {
  return hadOrder(world, machine, ['drain'], machine.anchorUs);
}

/** Returns true if the scenario has an order to change or end one of a cluster's peerings. */
export function hasPeeringOrder({ scenario }: World, cluster: string): boolean {
  return (scenario.orders ?? []).some((order) => 'between' in order && order.between.includes(cluster));
}

/** Returns true if an operator has reset a cluster's majority. Its hosts then go on without what absent hosts know (R6.1-11). */
export function wasMajorityReset({ orders }: World, cluster: number, sinceUs = 0): boolean {
  return (orders.majorityResets.clusters.get(cluster) ?? -Infinity) >= sinceUs;
}
