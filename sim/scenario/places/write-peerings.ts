import type { ResolvedPeering, ResolvedPrice } from '../resolved.ts';
import { writeAmount, writeDuration, writeShare } from '../../../formats/write-quantities.ts';

/** Converts a peering back to an entry of `peerings`. This is the inverse of `resolve-peerings.ts`. */
export function writePeering(peering: ResolvedPeering): Record<string, unknown> {
  const { between, exports, fromUs, untilUs, maxInFlight, price, pays } = peering;
  const bySide = (write: (i: number) => unknown): unknown =>
    Object.fromEntries(between.map((name, i) => [name, write(i)]));
  return {
    between: [...between],
    exports: writeExports(between, exports),
    ...(fromUs === 0 ? {} : { from: writeDuration(fromUs) }),
    ...(untilUs === null ? {} : { until: writeDuration(untilUs) }),
    ...(maxInFlight === null ? {} : { inFlight: maxInFlight }),
    ...(price === undefined ? {} : { price: writePrice(between, price) }),
    ...(pays === undefined
      ? {}
      : {
          pays: bySide((i) => ({
            after: writeDuration(pays[i].afterUs),
            from: writeDuration(pays[i].fromUs),
            share: writeShare(pays[i].sharePpm),
            ...(pays[i].isByLevy === true ? { levy: true } : {}),
            ...(pays[i].hasCorrections === true ? { corrections: true } : {}),
          })),
        }),
  };
}

export function writePrice(
  between: readonly [string, string],
  { micros, currency }: ResolvedPrice,
): Record<string, string> {
  return Object.fromEntries(between.map((name, i) => [name, writeAmount(micros[i], currency)]));
}

export function writeExports(
  between: readonly [string, string],
  exports: readonly [readonly string[], readonly string[]],
): Record<string, 'all' | string[]> {
  return Object.fromEntries(
    between.map((name, i) => [name, exports[i].includes('*') ? 'all' : [...exports[i]]]),
  );
}
