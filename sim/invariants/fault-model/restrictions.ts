/** Operators' measures suspend the promise of service to the people and pods that they name (R2-14, R6.2-5). */
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Measures } from '../../people/operators/measures.ts';
import type { OwnedPod } from '../../people/pods/owned-pod.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { wasRestored } from './history.ts';
import { wasMajorityReset } from './orders.ts';

/** The interval at which a sanction updates `activeUs`. */
const TURN_US = 1_000_000;

function sanctionsSince({ orders }: World, owner: Peer, sinceUs: number): Measures[] {
  return orders.measuresOn(owner).filter(({ activeUs }) => sinceUs <= activeUs + TURN_US);
}

/** Returns true if a node waits for its peers after a restore, or its cluster is closed after a restore or a reset (R6.1-14). */
export function isClosedByRollback(world: World, { node, cluster }: Machine): boolean {
  if (node.config.isClosed !== true) return false;
  return (
    wasMajorityReset(world, cluster) ||
    world.machines.some((one) => one.cluster === cluster && wasRestored(one))
  );
}

/** Returns true if an operator has not resubmitted although the cluster is open, so that an earlier unlock may be refused. */
export function wasOpenedByOrder({ node }: Machine): boolean {
  const { waived = [], resubmitted = [] } = node.features.rollback?.rollback ?? {};
  return waived.some((operator) => !resubmitted.includes(operator));
}

/** Returns true if some node may have held this person's account as locked since a time. */
export function mayBeLocked(world: World, person: Peer, sinceUs: number): boolean {
  return sanctionsSince(world, person, sinceUs).some(({ restrictions }) =>
    restrictions.some(({ kind }) => kind === 'lock'),
  );
}

/** Returns true if some node may have suspended a pod's sharing since a time, for a lock, a block or a closure. */
export function mayBeSuspended(world: World, pod: OwnedPod, sinceUs = 0): boolean {
  const { economy } = world.scenario.clusters[world.podOwners.clusterOf(pod.owner)];
  if (economy !== undefined && world.payers.closesUs(pod.owner, economy.people) !== null) return true;
  return sanctionsSince(world, pod.owner, sinceUs).some(
    (one) => one.pod === pod || one.restrictions.some(({ kind }) => kind !== 'block'),
  );
}
