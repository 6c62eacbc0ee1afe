import type { Pure } from '../../core/kernel/peers.ts';
import type { Revocation } from '../../core/schema/border-documents.ts';
import { peeringHash, revocationHash } from '../../core/peering/peering.ts';
import type { PeeringNews } from '../../core/schema/kinds.ts';
import { mintPeering, signWith, type Registrar } from './agreements.ts';
import { WALL_EPOCH_US } from './clocks.ts';
import type { ResolvedPeering, ResolvedScenario } from '../scenario/resolved.ts';

/** The ground truth about one version of a peering. */
export interface SignedPeering extends ResolvedPeering {
  /** Starts at 1 for each pair of clusters. */
  readonly version: number;
  /** When this version was signed, and when it was withdrawn (Infinity if never). */
  readonly signedUs: number;
  readonly withdrawnUs: number;
  readonly withdrawnBy: string;
}

/** Returns the scenario's initial peerings and those that orders create later, in time order. */
function signedPeerings({ peerings, orders = [] }: ResolvedScenario): SignedPeering[] {
  const unbroken = { withdrawnUs: Infinity, withdrawnBy: '' };
  const signed = peerings.map((one): SignedPeering =>
    Object.assign({}, one, { version: 1, signedUs: 0 }, unbroken),
  );
  for (const order of orders) {
    if (order.kind !== 'peer' && order.kind !== 'unpeer') continue;
    const [left, right] = order.between;
    const last = signed.findLastIndex((one) => isBetween(one, left, right));
    const { atUs } = order;
    if (order.kind === 'peer') {
      const { between, exports, untilUs, maxInFlight, price } = order;
      const terms = { between, exports, fromUs: 0, untilUs, maxInFlight };
      const version = last < 0 ? 1 : signed[last].version + 1;
      const prices = price === undefined ? priceOf(signed[last], left) : { price };
      signed.push({ ...terms, ...prices, version, signedUs: atUs, ...unbroken });
    } else if (last >= 0 && signed[last].withdrawnUs === Infinity)
      signed[last] = { ...signed[last], withdrawnUs: atUs, withdrawnBy: left };
  }
  // Copying gives all entries one hidden class in V8. Invariants scan them on every tick.
  return signed.map((one) => Object.assign({}, one));
}

/** A renewed peering that states no price keeps the previous one. */
function priceOf(before: ResolvedPeering | undefined, left: string): Pick<ResolvedPeering, 'price'> {
  if (before?.price === undefined) return {};
  const { currency, micros } = before.price;
  return { price: { currency, micros: before.between[0] === left ? micros : [micros[1], micros[0]] } };
}

function isBetween({ between }: ResolvedPeering, left: string, right: string): boolean {
  return left !== right && between.includes(left) && between.includes(right);
}

/** Returns true for a version that operators drafted to extend a peering. It is their time in milliseconds, unlike a scenario's own. */
export function isRenewal({ version }: Pick<SignedPeering, 'version'>): boolean {
  return version > WALL_EPOCH_US / 2_000;
}

export class Peerings {
  readonly signed: readonly SignedPeering[];

  constructor(scenario: ResolvedScenario) {
    this.signed = signedPeerings(scenario);
  }

  inForce(left: string, right: string, atUs: number): SignedPeering | undefined {
    const last = this.signed.findLast((one) => one.signedUs <= atUs && isBetween(one, left, right));
    if (last === undefined || atUs >= last.withdrawnUs || atUs < last.fromUs) return undefined;
    return last.untilUs === null || atUs < last.untilUs ? last : undefined;
  }

  /** Returns the latest version of each of a cluster's peerings, by the other cluster's name. */
  latestOf(cluster: string, atUs: number): Map<string, SignedPeering> {
    const own = this.signed.filter(({ signedUs, between }) => signedUs <= atUs && between.includes(cluster));
    return new Map(own.map((one) => [one.between.find((name) => name !== cluster)!, one]));
  }

  /** Returns the terms of a version. A renewal has those of the scenario's last version. */
  termsOf(left: string, right: string, version: number): SignedPeering | undefined {
    return this.signed.findLast(
      (one) => isBetween(one, left, right) && (one.version === version || isRenewal({ version })),
    );
  }

  allInForce(atUs: number): SignedPeering[] {
    return this.signed.filter((one) => this.inForce(one.between[0], one.between[1], atUs) === one);
  }

  /** Returns true if the two clusters had signed any peering by `atUs`. */
  haveAgreed(left: string, right: string, atUs: number): boolean {
    return this.signed.some((one) => one.signedUs <= atUs && isBetween(one, left, right));
  }
}

/** Returns the documents that operators give to their bridges: the signed peering and any revocation. */
export function documentsOf(peering: SignedPeering, registrar: Registrar, atUs: number): PeeringNews {
  const signed = mintPeering(peering, registrar, peering.version);
  const { withdrawnUs, withdrawnBy } = peering;
  const revocation =
    atUs < withdrawnUs ? null : revoke(registrar, withdrawnBy, peeringHash(registrar.pure, signed));
  return { peering: signed, revocation } as PeeringNews;
}

function revoke(registrar: Registrar, by: string, peering: string): Revocation {
  const pure: Pure = registrar.pure;
  return {
    peering,
    signatures: signWith(registrar.geneses.get(by)!, revocationHash(pure, peering), registrar),
  };
}
