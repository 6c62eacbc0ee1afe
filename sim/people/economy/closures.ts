import type { LedgerEntry } from '../../../core/economy/ledger/documents.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { NEVER_US, SECOND_US } from '../../../core/kernel/time.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { AccountOrder } from '../../scenario/orders/resolved-orders.ts';
import type { World } from '../../world/world.ts';
import { signMoney } from './signed-money.ts';

/** The duration of a temporary closure, and of a lock. */
export const RESTRICTION_US = 8 * SECOND_US;

/** Returns the subscriptions with which an order closes an account and reopens it, if it does so. */
export function signClosure(
  world: World,
  cluster: number,
  subscriber: Peer,
  { action, atUs }: AccountOrder,
): LedgerEntry<'subscription'>[] {
  if (action !== 'close' && action !== 'replace') return [];
  const endWallUs = WALL_EPOCH_US + atUs;
  const closure = signSubscription(world, cluster, subscriber, endWallUs - 1, endWallUs);
  if (action === 'replace') return [closure];
  return [closure, signSubscription(world, cluster, subscriber, endWallUs + RESTRICTION_US, NEVER_US)];
}

export function signSubscription(
  { identities, operators, machines, scenario }: World,
  cluster: number,
  subscriber: Peer,
  fromWallUs: number,
  untilWallUs: number,
): LedgerEntry<'subscription'> {
  const genesis = genesisHash(
    identities,
    operators.genesisOf(machines.find((one) => one.cluster === cluster)!),
  );
  const prepaidTokens = scenario.clusters[cluster].economy?.prepaidTokens ?? 0;
  const terms = { genesis, subscriber, fromWallUs, untilWallUs, prepaidTokens };
  return signMoney(identities, 'subscription', terms, operators.everyoneOf(cluster));
}
