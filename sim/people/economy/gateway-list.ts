import { plainConfig } from '../../../core/schema/config.ts';
import { ownPeerOf } from '../../invariants/support/node-conditions.ts';
import { isMemberOnDisk } from '../../invariants/support/written-membership.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Gives a booting gateway the list of its cluster's gateways, which a live node reads from its board (R2-12). */
export function supplyGatewayList(world: World, machine: Machine): void {
  const { node, cluster } = machine;
  const isGateway = (one: Machine): boolean => one.cluster === cluster && one.spec.types.includes('gateway');
  if (world.scenario.clusters[cluster].economy === undefined || !isGateway(machine)) return;
  const gateways = world.machines
    .filter((one) => isGateway(one) && isMemberOnDisk(world, one))
    .map(({ peer }) => ownPeerOf(world, machine, peer));
  // Checkpoints share configurations, so replace the old one instead of changing it.
  Object.assign(node, { given: Object.assign(plainConfig(node.given), { gateways }) });
}
