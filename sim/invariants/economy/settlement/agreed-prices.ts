import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadAdversary } from '../../fault-model/history.ts';
import { BRIDGE_ATTACKS } from '../../fault-model/limits.ts';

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

/** Returns true if users or clusters pay for anything in this run. */
export function isPaidFor({ treasurers, peerings }: World): boolean {
  return treasurers.list.length > 0 || peerings.signed.some(({ price }) => price !== undefined);
}

/** Returns true if a bridge of one of the named clusters has had a role that settlement does not withstand. */
export function hadByzantineBridge(world: World, clusters: readonly string[]): boolean {
  const isBridge = ({ spec }: Machine): boolean =>
    clusters.includes(spec.cluster) && spec.types.includes('bridge');
  return hadAdversary(world, isBridge, BRIDGE_ATTACKS);
}
