/** Says which bridges must take part in settlement. */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { READY } from '../support/node-conditions.ts';
import { affiliationOnDisk } from '../support/written-membership.ts';
import { hadLinkFault, hadNodeFault, hasLostData, hasLostSyncedWrites } from './history.ts';
import { NEWS_US, REPAIR_US } from './limits.ts';
import { isDrained } from './orders.ts';
import { quietForUs } from './settled.ts';

/** Returns how long two bridges have been able to exchange records without a fault, or 0. */
export function linkedForUs(world: World, one: Machine, other: Machine): number {
  return isInOperation(world, one) && isInOperation(world, other) ? quietForUs(world, [one, other]) : 0;
}

function isInOperation(world: World, bridge: Machine): boolean {
  return bridge.isUp && bridge.node.phase === READY && belongs(world, bridge) && !isDrained(world, bridge);
}

/** A founder that was told to leave and then to join has stored nothing if it never finished leaving. */
function belongs({ operators, writtenDecisions, nowUs }: World, bridge: Machine): boolean {
  const hasLeft = affiliationOnDisk(bridge)?.hasLeft ?? bridge.spec.joinsUs !== undefined;
  return !hasLeft && operators.isWanted(bridge) && !writtenDecisions.isRemoved(bridge, nowUs);
}

/** Returns true if a bridge has left its cluster or has stopped, and will not return. */
export function isGone(world: World, bridge: Machine): boolean {
  const willJoin = (world.scenario.orders ?? []).some(
    (order) =>
      order.kind === 'join' && order.nodes.includes(bridge.spec.name) && order.atUs + REPAIR_US > world.nowUs,
  );
  if (!belongs(world, bridge) && !willJoin) return true;
  return world.faults.disruptions.some(
    ({ fault, isActing }) =>
      isActing &&
      fault.kind === 'crash' &&
      fault.untilUs === null &&
      !bridge.isUp &&
      fault.nodes.includes(bridge.spec.name),
  );
}

/** Returns true if a bridge's disk may have lost a record that it had at `atUs`. */
export function mayHaveLost(bridge: Machine, atUs: number): boolean {
  return hasLostData(bridge, atUs) || hasLostSyncedWrites(bridge) || bridge.lossKinds.includes('corruption');
}

/** Returns true if a fault has acted on the other cluster's bridges, or on a link to them, since `sinceUs`. */
export function hadFaultBeyond(
  world: World,
  own: Machine,
  bridges: readonly Machine[],
  sinceUs: number,
): boolean {
  return bridges.some(
    (other) =>
      other.cluster !== own.cluster &&
      (hadNodeFault(world, other.spec.name, undefined, sinceUs) || hadPathFault(world, own, other, sinceUs)),
  );
}

/**
 * Returns true if the network may have kept from a bridge what another stored at `sinceUs`. The bridge's own crashes and
 * losses do not count, because it knows that it must catch up.
 */
export function mayHaveMissedNews(
  world: World,
  own: Machine,
  bridges: readonly Machine[],
  sinceUs: number,
): boolean {
  if (world.scenario.network.lossPpm > 0 && world.nowUs - sinceUs < REPAIR_US) return true;
  const fromUs = Math.max(sinceUs - NEWS_US, own.anchorUs, 0);
  return bridges.some((other) => hadPathFault(world, own, other, fromUs));
}

function hadPathFault(world: World, one: Machine, other: Machine, sinceUs: number): boolean {
  return hadLinkFault(world, one, other, sinceUs) || hadLinkFault(world, other, one, sinceUs);
}

/** Returns true while a bridge's disk is full or stalled, so that its records may be only in memory. */
export function cannotWrite(world: World, { spec }: Machine): boolean {
  return hadNodeFault(world, spec.name, ['fullDisk', 'stalledDisk'], world.nowUs);
}
