import type { AccountState } from '../../../../core/economy/settlement/state.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadAdversary } from '../../fault-model/history.ts';
import { READY } from '../../support/node-conditions.ts';

/** Returns the highest price agreed so far for work that `server` does for `served`, by currency. */
export function pricesOf({ peerings, nowUs }: World, server: string, served: string): Map<string, number> {
  const prices = new Map<string, number>();
  for (const { between, price, signedUs } of peerings.signed) {
    if (price === undefined || signedUs > nowUs || !between.includes(server) || !between.includes(served))
      continue;
    const micros = price.micros[between.indexOf(server)]!;
    prices.set(price.currency, Math.max(prices.get(price.currency) ?? 0, micros));
  }
  return prices;
}

/** Returns the cost of `tokens` at each price that the two clusters have agreed so far. */
export function costsOf(
  { peerings, nowUs }: World,
  server: string,
  served: string,
  tokens: number,
): ReadonlySet<number> {
  const costs = peerings.signed.flatMap(({ between, price, signedUs }) =>
    price !== undefined && signedUs <= nowUs && between.includes(server) && between.includes(served)
      ? [Math.floor((tokens * price.micros[between.indexOf(server)]!) / 1_000)]
      : [],
  );
  return new Set(costs);
}

/** Returns true if users or clusters pay for anything in this run. */
export function isPaidFor({ treasurers, peerings }: World): boolean {
  return treasurers.list.length > 0 || peerings.signed.some(({ price }) => price !== undefined);
}

/** Returns a bridge's accounts with other clusters, or none if the node is not running. */
export function accountsAt({ isUp, node }: Machine): AccountState[] {
  const state = node.features.settlement;
  return state === null || !isUp || node.phase !== READY ? [] : [...state.accounts.values()];
}

/** Returns true if a bridge of one of the named clusters has acted as an adversary. */
export function hadByzantineBridge(world: World, clusters: readonly string[]): boolean {
  return hadAdversary(world, ({ spec }) => clusters.includes(spec.cluster) && spec.types.includes('bridge'));
}
