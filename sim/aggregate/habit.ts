/**
 * Today as the baseline. A member's use was observed at today's prices, so the demand curve is run backwards to find
 * the demand at a price of 0 that gives exactly this use. Other prices then move the member along that curve.
 */
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import { meanCapped } from '../base/arithmetic.ts';
import { MICROS } from './context.ts';
import type { PriceResponse } from './definitions.ts';
import { billTotal, priceSteps, type PriceStep, type Wants } from './demand.ts';

export interface Today {
  readonly tariff: TariffTerms;
  readonly prepaidTokens: number;
  /** The length of a month. */
  readonly days: number;
}

/** One member's month at today's prices. */
export interface ObservedUse {
  readonly requests: number;
  readonly tokens: number;
  /** The requests within the daily lifeline, and their tokens, if they are known. */
  readonly lifelineRequests?: number | undefined;
  readonly lifelineTokens?: number | undefined;
}

/** The member's demand curve. */
interface Curve {
  respond(price: number, worth: number): PriceResponse;
  /** Set if the member plans the month as a whole. Returns the requests that they send of those that they want. */
  readonly plan?: ((steps: readonly PriceStep[], wanted: number, worth: number) => number) | undefined;
}

const BISECTIONS = 20;
const NEGLIGIBLE_REQUESTS = 0.5;

export class Habit {
  readonly billMicros: number;
  /** The assumed worth of an answer, or today's price of one if that is higher. */
  readonly worth: number;
  /** The monthly value of membership beyond that of the answers. */
  readonly attachment: number;
  /** True if the demand curve cannot give the member's use at today's prices. */
  readonly isContradicted: boolean;
  private readonly today: Today;
  /** Monthly requests at a price of 0 within today's lifeline and beyond it, and the tokens of one of each. */
  private readonly lifeline: number;
  private readonly others: number;
  private readonly lifelineSize: number;
  private readonly otherSize: number;
  /** The monthly requests that the member sends at today's prices. */
  private readonly requests: number;
  /** The days of a month on which the member is active. Only a change of the lifeline or of demand needs them. */
  private activeDays = NaN;

  /** `margin` is the member's least surplus today, as a share of the bill. */
  constructor(today: Today, use: ObservedUse, assumedWorth: number, margin: number, curve: Curve) {
    const { tariff, prepaidTokens, days } = today;
    const { requests, tokens } = use;
    const estimate = withinLifeline(requests, days, tariff.lifelineRequests);
    const isKnown = tariff.lifelineRequests > 0;
    const free = (isKnown ? use.lifelineRequests : undefined) ?? estimate;
    const meanSize = requests === 0 ? 0 : tokens / requests;
    const freeTokens = (isKnown ? use.lifelineTokens : undefined) ?? free * meanSize;
    this.today = today;
    this.requests = requests;
    this.lifelineSize = free === 0 ? meanSize : freeTokens / free;
    this.otherSize = free >= requests ? meanSize : Math.max(0, tokens - freeTokens) / (requests - free);
    this.billMicros = billTotal(tariff, prepaidTokens, Math.round((requests - free) * this.otherSize)).micros;
    let left = requests - free;
    const steps = priceSteps(tariff, prepaidTokens, this.otherSize);
    const used = steps.flatMap(({ requests: most, price }) => {
      const sent = Math.min(left, most);
      left -= sent;
      return sent > 0 ? { sent, price } : [];
    });
    this.worth = Math.max(assumedWorth, ...used.map(({ price }) => price));
    // A member who plans ahead judges every request by the price of the last one.
    const judged = curve.plan === undefined ? used : used.map(({ sent }) => ({ ...used.at(-1)!, sent }));
    const parts = [{ sent: free, price: 0 }, ...judged].map(({ sent, price }) => {
      const { share, value } = curve.respond(price, this.worth);
      return { wanted: sent / (share || 1), value: sent * value, isContradicted: sent > 0 && share === 0 };
    });
    this.lifeline = parts[0].wanted;
    this.others = parts.slice(1).reduce((sum, { wanted }) => sum + wanted, 0);
    // Where block prices fall, no demand may make today's use the best plan.
    const planned = curve.plan?.(steps, this.others, this.worth) ?? requests - free;
    this.isContradicted =
      parts.some(({ isContradicted }) => isContradicted) ||
      Math.abs(planned - (requests - free)) > NEGLIGIBLE_REQUESTS;
    const value = parts.reduce((sum, part) => sum + part.value, 0);
    this.attachment = Math.max(0, ((1 + margin) * this.billMicros) / MICROS - value);
  }

  /**
   * Returns the member's demand under a daily lifeline.
   *
   * @param growth the factor on today's demand
   * @param share the share of the month in which the member is active
   */
  wantsUnder(lifelineRequests: number, growth: number, share: number): Wants {
    const usual = growth * this.lifeline;
    const wanted = growth * (this.lifeline + this.others);
    const isUnchanged = growth === 1 && lifelineRequests === this.today.tariff.lifelineRequests;
    const lifeline = isUnchanged ? usual : this.estimateWantedLifeline(wanted, lifelineRequests);
    const others = isUnchanged ? this.others : wanted - lifeline;
    // Requests that lose their place in the lifeline keep their size.
    const moved = lifeline < usual ? (usual - lifeline) / others : 0;
    return {
      wanted: share * wanted,
      lifeline: share * lifeline,
      others: share * others,
      tokens: this.otherSize + Math.min(1, moved || 0) * (this.lifelineSize - this.otherSize),
    };
  }

  /**
   * Returns the tokens that another daily lifeline adds to the bill at today's use, per request that the member sends.
   * It is negative for a larger lifeline, and does not depend on the demand curve.
   */
  addedTokensUnder(lifelineRequests: number): number {
    const { requests } = this;
    if (requests === 0 || lifelineRequests === this.today.tariff.lifelineRequests) return 0;
    const activeDays = this.fitActiveDays(requests);
    const moved = this.lifeline - this.estimateLifeline(requests, activeDays, requests, lifelineRequests);
    return (moved * (moved > 0 ? this.lifelineSize : this.otherSize)) / requests;
  }

  private estimateWantedLifeline(wanted: number, lifelineRequests: number): number {
    const total = this.lifeline + this.others;
    if (Number.isNaN(this.activeDays)) this.activeDays = this.fitActiveDays(total);
    return this.estimateLifeline(total, this.activeDays, wanted, lifelineRequests);
  }

  /** Returns the number of days over which `total` monthly requests explain today's use of the lifeline. */
  private fitActiveDays(total: number): number {
    const { tariff, days } = this.today;
    if (this.lifeline === 0 || this.others === 0) return days;
    let activeDays = days;
    for (let i = 0, step = days / 2; i < BISECTIONS; i++, step /= 2)
      if (withinLifeline(total, activeDays - step, tariff.lifelineRequests) >= this.lifeline)
        activeDays -= step;
    return activeDays;
  }

  /** Returns the part of `requests` within a daily lifeline, corrected by the error that `activeDays` leaves for `total`. */
  private estimateLifeline(
    total: number,
    activeDays: number,
    requests: number,
    lifelineRequests: number,
  ): number {
    const estimate = withinLifeline(requests, activeDays, lifelineRequests);
    if (this.lifeline === 0) return estimate;
    const explained = withinLifeline(total, activeDays, this.today.tariff.lifelineRequests);
    return Math.min(requests, (estimate * this.lifeline) / explained);
  }
}

/** Returns the expected requests within a daily lifeline, if they arrive at random over some days. */
export function withinLifeline(requests: number, days: number, lifelineRequests: number): number {
  return Math.min(requests, days * meanCapped(requests / days, lifelineRequests));
}
