import type { World } from '../../../world/world.ts';

/** The most that operators have agreed on so far for what one cluster computes for the other, by currency. */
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

/** What so many tokens may have cost that one cluster has computed for the other, by what they had agreed on so far. */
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

/** Whether people or clusters pay for anything in this world. */
export function isPaidFor({ treasurers, peerings }: World): boolean {
  return treasurers.list.length > 0 || peerings.signed.some(({ price }) => price !== undefined);
}
