/** Finds the price that yields a revenue. Revenue can fall as a price rises, because people then use less. */

interface FoundPrice {
  readonly price: number;
  /** If false, no price from 0 to the limit yields the target, and `price` comes closest. */
  readonly isReached: boolean;
}

/**
 * Returns the lowest whole price at which the revenue crosses the target. Of the two prices around that point, it takes
 * the one whose revenue is closer. The search assumes that revenue has one peak between a price and four times that price.
 */
export function findPrice(revenueAt: (price: number) => number, target: number, limit: number): FoundPrice {
  const known = new Map<number, number>();
  const excessAt = (price: number): number => {
    if (!known.has(price)) known.set(price, revenueAt(price) - target);
    return known.get(price)!;
  };
  if (excessAt(0) === 0) return { price: 0, isReached: true };
  const side = Math.sign(excessAt(0));
  /** The distance from the target, which is at most 0 once the revenue has crossed it. */
  const gapAt = (price: number): number => side * excessAt(price);
  let best = 0;
  for (let price = 1; price <= limit && gapAt(best) > 0; price *= 2)
    if (gapAt(price) < gapAt(best)) best = price;
  if (gapAt(best) > 0) best = findMinimum(gapAt, Math.floor(best / 2), Math.min(limit, 2 * best));
  if (gapAt(best) > 0) return { price: best, isReached: false };
  let before = Math.max(...[...known.keys()].filter((price) => price < best && gapAt(price) > 0));
  while (best - before > 1) {
    const middle = Math.floor((before + best) / 2);
    if (gapAt(middle) > 0) before = middle;
    else best = middle;
  }
  return { price: gapAt(before) < -gapAt(best) ? before : best, isReached: true };
}

/** Ternary search over whole numbers. On a plateau, it returns the lowest. */
function findMinimum(valueAt: (price: number) => number, low: number, high: number): number {
  while (low < high) {
    const third = Math.floor((high - low) / 3);
    if (valueAt(low + third) <= valueAt(high - third)) high -= third + 1;
    else low += third + 1;
  }
  return low;
}
