import type { Pure } from '../../core/kernel/peers.ts';
import type { Revocation } from '../../core/schema/border-documents.ts';
import { peeringHash, revocationHash } from '../../core/peering/peering.ts';
import type { PeeringNews } from '../../core/schema/kinds.ts';
import { mintPeering, signWith, type Registrar } from './agreements.ts';
import type { ResolvedPeering, ResolvedScenario } from '../scenario/resolved.ts';

/** One version of what two clusters have agreed on, as it truly is. */
export interface SignedPeering extends ResolvedPeering {
  /** From 1 among those of the two. */
  readonly version: number;
  /** Since when there is this version, and when one side has withdrawn it; Infinity: never. */
  readonly signedUs: number;
  readonly withdrawnUs: number;
  readonly withdrawnBy: string;
}

/** Every peering that operators of a scenario sign, in order of time: its own, and what is ordered later. */
export function signedPeerings({ peerings, orders = [] }: ResolvedScenario): SignedPeering[] {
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
  // Copied so, they have one layout in memory: judges look through them at every tick.
  return signed.map((one) => Object.assign({}, one));
}

/** Where who agrees anew says nothing of prices they stay. */
function priceOf(before: ResolvedPeering | undefined, left: string): Pick<ResolvedPeering, 'price'> {
  if (before?.price === undefined) return {};
  const { currency, micros } = before.price;
  return { price: { currency, micros: before.between[0] === left ? micros : [micros[1], micros[0]] } };
}

function isBetween({ between }: ResolvedPeering, left: string, right: string): boolean {
  return left !== right && between.includes(left) && between.includes(right);
}

/** What clusters have agreed on, by the world's own record. */
export class Peerings {
  readonly signed: readonly SignedPeering[];

  constructor(scenario: ResolvedScenario) {
    this.signed = signedPeerings(scenario);
  }

  /** The peering of two clusters that is in force; undefined: none is. */
  inForce(left: string, right: string, atUs: number): SignedPeering | undefined {
    const last = this.signed.findLast((one) => one.signedUs <= atUs && isBetween(one, left, right));
    if (last === undefined || atUs >= last.withdrawnUs || atUs < last.fromUs) return undefined;
    return last.untilUs === null || atUs < last.untilUs ? last : undefined;
  }

  /** Those that are in force, each pair once. */
  allInForce(atUs: number): SignedPeering[] {
    return this.signed.filter((one) => this.inForce(one.between[0], one.between[1], atUs) === one);
  }

  /** Whether the two have ever agreed on anything. */
  haveAgreed(left: string, right: string, atUs: number): boolean {
    return this.signed.some((one) => one.signedUs <= atUs && isBetween(one, left, right));
  }
}

/** What the operators of a side hand to their bridges. */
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
