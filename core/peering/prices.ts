/**
 * The price of a request between two clusters (R2-9).
 *
 * The calling bridge names the price, the serving bridge accepts or refuses it, and both record that price. Bridges learn
 * of new terms at different moments. The caller therefore names the price of the newest terms that the other bridge has
 * announced, and a bridge honours replaced terms for a minute.
 */
import { integer, list, record, shared, type Of } from '../kernel/shape.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import { peeringShape, type Peering } from '../schema/border-documents.ts';
import type { CrossingPrice } from '../schema/request-bodies.ts';

const HONOURED_US = 60 * SECOND_US;
const MAX_REPLACED = 16;

/** Recently replaced terms, newest first. `untilUs` is the monotonic time until which their price is honoured. */
export const replacedTermsShape = list(
  record({ peering: shared(peeringShape), untilUs: integer }),
  MAX_REPLACED,
);

interface PricedTerms {
  readonly peering: Peering;
  readonly replaced: Of<typeof replacedTermsShape>;
}

/** Returns the replaced terms to remember when a bridge adopts `peering`. */
export function replacedBy(
  before: PricedTerms | undefined,
  peering: Peering,
  now: Now,
): PricedTerms['replaced'] {
  if (before === undefined) return [];
  if (before.peering.version === peering.version) return before.replaced;
  const last = { peering: before.peering, untilUs: now.monoUs + HONOURED_US };
  return [last, ...before.replaced].slice(0, MAX_REPLACED);
}

/** Returns the price to name to a bridge of `server` that has announced this version of the terms. Null means free. */
export function choosePrice(
  terms: PricedTerms,
  server: string,
  version: number,
  now: Now,
): CrossingPrice | null {
  const known = honouredTerms(terms, now).find((peering) => peering.version <= version);
  return priceOf(known ?? terms.peering, server);
}

export function isPriceHonoured(
  terms: PricedTerms,
  server: string,
  named: CrossingPrice | null,
  now: Now,
): boolean {
  return honouredTerms(terms, now).some((peering) => {
    const price = priceOf(peering, server);
    return price?.currency === named?.currency && price?.micros === named?.micros;
  });
}

function honouredTerms({ peering, replaced }: PricedTerms, now: Now): Peering[] {
  return [peering, ...replaced.filter(({ untilUs }) => now.monoUs < untilUs).map((one) => one.peering)];
}

function priceOf({ price, left }: Peering, server: string): CrossingPrice | null {
  if (!price) return null;
  const micros = left.genesis === server ? price.leftMicros : price.rightMicros;
  return micros === 0 ? null : { currency: price.currency, micros };
}
