/** What a node has written about an account, compared with what the operators really did (R2-14). */
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { OwnedKey } from '../../../people/economy/key-owners.ts';
import type { Restriction } from '../../../people/operators/measures.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { writtenBy } from '../../support/written-records.ts';
import { indexOfWrittenLedger } from './ledger-index.ts';

/** Returns the state of an account by the node's clock, from the latest subscription that has begun and is not reversed. */
export function accountStateAt(world: World, machine: Machine, person: Peer): 'none' | 'open' | 'closed' {
  const { wallUs } = world.stepper.clockOf(machine);
  const index = indexOfWrittenLedger(machine);
  const own = ownPeerOf(world, machine, person);
  const last = index?.subscriptions
    .get(own)
    ?.findLast(
      ({ fromWallUs, signatures }) =>
        fromWallUs <= wallUs &&
        !index.reversed.has(`${index.names.get(signatures[0]?.signature)} subscription ${own}`),
    );
  if (last === undefined) return 'none';
  return wallUs < last.untilWallUs ? 'open' : 'closed';
}

/** Names the measure with which the gateway knows the operators to have revoked a key, or returns null. */
export function findKnownRevocation(world: World, gateway: Machine, key: OwnedKey): string | null {
  const { wallUs: nowWallUs } = world.stepper.clockOf(gateway);
  const isRevoking = ({ kind, name, wallUs }: Restriction): boolean =>
    key.grant.issuedWallUs < wallUs && hasWritten(gateway, name) && (kind === 'lock' || wallUs <= nowWallUs);
  const isRevoked = [...world.orders.accountChanges.values()].some(
    ({ revocation }) => revocation?.key === key && hasWritten(gateway, revocation.name),
  );
  return isRevoked ? 'revocation' : (restrictionsOf(world, key).find(isRevoking)?.kind ?? null);
}

/** Returns true if the gateway has a reason to treat a key as revoked by operators. It may not know that a restriction has ended. */
export function mayRevoke(world: World, gateway: Machine, key: OwnedKey): boolean {
  const isPossible = ({ name, lifting, liftedWallUs }: Restriction): boolean =>
    hasWritten(gateway, lifting) ? key.grant.issuedWallUs <= liftedWallUs : hasWritten(gateway, name);
  return findKnownRevocation(world, gateway, key) !== null || restrictionsOf(world, key).some(isPossible);
}

function restrictionsOf({ orders }: World, { grant }: OwnedKey): Restriction[] {
  return orders
    .measuresOn(grant.owner)
    .flatMap(({ restrictions }) => restrictions.filter(({ kind }) => kind !== 'block'));
}

function hasWritten(machine: Machine, name: string): boolean {
  return writtenBy(machine)?.ledger.has(name) === true;
}
