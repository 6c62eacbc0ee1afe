import type { ResolvedPeering, ResolvedScenario } from '../../scenario/resolved.ts';

export interface PricedPeering {
  readonly between: ResolvedPeering['between'];
  readonly pays: ResolvedPeering['pays'];
  readonly currency: string;
}

/** Returns one element for each account of a run, including those that an order opens by setting a price. */
export function pricedPeeringsOf({ peerings, orders = [] }: ResolvedScenario): PricedPeering[] {
  const accounts = new Map<string, PricedPeering>();
  for (const terms of [...peerings, ...orders.filter((order) => order.kind === 'peer')]) {
    if (terms.price === undefined) continue;
    const { currency } = terms.price;
    const first = peerings.find((one) => one.between.every((name) => terms.between.includes(name)));
    const between = first?.between ?? terms.between;
    accounts.set(`${nameOfPair(between)} ${currency}`, { between, pays: first?.pays, currency });
  }
  return [...accounts.values()];
}

/** Returns the same name for two clusters in either order. */
export function nameOfPair([one, other]: readonly string[]): string {
  return one < other ? `${one} and ${other}` : `${other} and ${one}`;
}
