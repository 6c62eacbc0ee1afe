/** Sets the moving price of each tariff that has `equalRevenue`, and records the result. */
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import { isAmbiguous } from '../../formats/numbers.ts';
import { mean, type Measurement } from '../record/measurement.ts';
import { nameMovingPrice } from '../scenario/economy/equal-revenue.ts';
import type { MovingPrice } from '../scenario/economy/resolved-economy.ts';
import type { Cluster } from './cluster.ts';
import { MICROS, type RunContext } from './context.ts';
import { findPrice } from './price-search.ts';
import type { NamedTariff } from './tariff-schedule.ts';

/** The highest price that the search tries, which is the protocol's limit for a block. */
const MAX_PRICE_MICROS = 1e12;

/** The price that a run found for a tariff with `equalRevenue`. Amounts are in units of the currency. */
export interface EqualRevenueRecord {
  /** The month in which the run set the price, from 1. */
  readonly month: number;
  readonly cluster: string;
  readonly tariff: string;
  /** The name of the tariff in force in that month. */
  readonly reference: string;
  /** `fixed`, `blocks`, or one block such as `block 2`. */
  readonly moved: string;
  /** If false, no price yields the target, and the run uses the one that comes closest. */
  readonly isReached: boolean;
  /** The price that yields the target at today's use. For `blocks`, it is that of the most expensive block. */
  readonly price: number;
  /** All prices of the resulting tariff. Those of the blocks are per 1,000 tokens. */
  readonly fixed: number;
  readonly blockPrices: readonly number[];
  /** The sum of the monthly bills at today's use under the reference, and under the resulting tariff. */
  readonly target: number;
  readonly revenue: number;
  /** The sum under the resulting tariff after the members' assumed response to its prices. */
  readonly revenueWithResponse: number;
  /** The price that would yield the reference's revenue after that response, or null. The run does not use it. */
  readonly priceWithResponse: number | null;
  /** The result in words. */
  readonly text: string;
}

/** One cluster's searches. Revenue is the sum of a month's bills, paid or not, if all requests are answered. */
export class EqualRevenue {
  readonly records: EqualRevenueRecord[] = [];
  private readonly context: RunContext;
  private readonly cluster: Cluster;
  /** The latest result for each tariff. A tariff that is proposed again in a later month gets a new price. */
  private readonly found = new Map<string, { readonly month: number; readonly terms: TariffTerms }>();

  constructor(context: RunContext, cluster: Cluster) {
    this.context = context;
    this.cluster = cluster;
  }

  /** Returns the tariff with its moving price set for the current month, or unchanged if it has none. */
  price<Tariff extends NamedTariff & { readonly equalRevenue?: MovingPrice }>(tariff: Tariff): Tariff {
    const { name, equalRevenue } = tariff;
    if (equalRevenue === undefined) return tariff;
    const { month } = this.context;
    if (this.found.get(name)?.month !== month) {
      const { terms, record } = findEqualRevenue(this.cluster, tariff, equalRevenue, month);
      this.found.set(name, { month, terms });
      this.keep(record);
      this.cluster.subscribers.startChecks.check(terms);
    }
    return this.found.get(name)!.terms as Tariff;
  }

  /** Returns a warning for each tariff whose price was never needed. */
  listUnpriced(): string[] {
    const { name: cluster, economy } = this.cluster;
    return economy.tariffs
      .filter(({ name, equalRevenue }) => equalRevenue !== undefined && !this.found.has(name))
      .map(
        ({ name }) =>
          `${cluster}, ${name}: equalRevenue found no price, because the run never decided on this tariff`,
      );
  }

  /** Returns the last price found for each tariff, so that studies can compare it. `prefix` starts each metric's name. */
  measure(prefix: string): Measurement[] {
    const { tariffs, currency } = this.cluster.economy;
    return tariffs.flatMap(({ name, equalRevenue }) => {
      if (equalRevenue === undefined) return [];
      const found = this.records.findLast(({ tariff }) => tariff === name);
      // Reports round to a few decimals, which would hide a price per thousand tokens.
      const [unit, factor] =
        equalRevenue === 'fixed' ? [currency, 1] : [`${currency} per million tokens`, 1_000];
      const measurePrice = (label: string, price: number | null, basis: string): Measurement =>
        mean(
          `${prefix}${label}, ${unit}`,
          price === null ? null : Math.round(price * MICROS * factor) / MICROS,
          {
            unit,
            meaning: `The price at which ${name} yields the revenue of the tariff in force, ${basis}`,
          },
        );
      return [
        measurePrice(`price of ${name}`, found?.isReached ? found.price : null, "at today's use"),
        measurePrice(
          `price of ${name} with response`,
          found?.priceWithResponse ?? null,
          "after the members' assumed response to the prices",
        ),
      ];
    });
  }

  private keep(record: EqualRevenueRecord): void {
    this.records.push(record);
    const subject = `${record.cluster}, equalRevenue of ${record.tariff}`;
    if (!record.isReached) this.context.warn('equal-revenue', subject, record.text);
    else if (record.target === 0)
      this.context.warn(
        'equal-revenue',
        subject,
        `the tariff in force in month ${record.month} yields nothing, so the price is 0`,
      );
  }
}

/** Finds the price at which a tariff yields the revenue of the tariff in force in a month, which counts from 0. */
export function findEqualRevenue(
  cluster: Cluster,
  tariff: NamedTariff,
  moving: MovingPrice,
  month: number,
): { readonly terms: NamedTariff; readonly record: EqualRevenueRecord } {
  const { todaysUse, economy } = cluster;
  const reference = cluster.tariffs.inMonth(month);
  // A fixed charge is an amount that a bank can transfer.
  const stepMicros = moving === 'fixed' ? minorUnitOf(economy.currency) : 1;
  const search = (revenueOf: (priced: NamedTariff) => number, targetMicros: number) => {
    const { price, isReached } = findPrice(
      (steps) => revenueOf(withPrice(tariff, moving, steps * stepMicros)),
      targetMicros,
      MAX_PRICE_MICROS / stepMicros,
    );
    return { micros: price * stepMicros, isReached };
  };
  const sumAtSameUse = todaysUse.meterAtSameUse(tariff);
  const targetMicros = todaysUse.meterAtSameUse(reference)(reference);
  const found = search(sumAtSameUse, targetMicros);
  const withResponse = search((one) => todaysUse.sumWithResponse(one), todaysUse.sumWithResponse(reference));
  const terms = withPrice(tariff, moving, found.micros);
  const figures = {
    month: month + 1,
    cluster: cluster.name,
    tariff: tariff.name,
    reference: reference.name,
    moved: nameMovingPrice(moving),
    isReached: found.isReached,
    price: found.micros / MICROS,
    fixed: terms.fixedMicros / MICROS,
    blockPrices: terms.blocks.map(({ microsPerThousand }) => microsPerThousand / MICROS),
    target: targetMicros / MICROS,
    revenue: sumAtSameUse(terms) / MICROS,
    revenueWithResponse: todaysUse.sumWithResponse(terms) / MICROS,
    priceWithResponse: withResponse.isReached ? withResponse.micros / MICROS : null,
  };
  const text = describeResult(figures, economy.currency) + describeResponse(figures, economy.currency);
  return { terms, record: Object.freeze({ ...figures, text }) };
}

/** For `blocks`, `micros` is the price of the most expensive block. If all blocks are free, each gets that price. */
function withPrice(tariff: NamedTariff, moving: MovingPrice, micros: number): NamedTariff {
  if (moving === 'fixed') return { ...tariff, fixedMicros: micros };
  const highest = Math.max(...tariff.blocks.map(({ microsPerThousand }) => microsPerThousand));
  const priceOf = (written: number, block: number): number => {
    if (moving !== 'blocks') return block === moving ? micros : written;
    return highest === 0 ? micros : Math.round(micros * (written / highest));
  };
  const blocks = tariff.blocks.map(({ upToTokens, microsPerThousand }, block) => ({
    upToTokens,
    microsPerThousand: priceOf(microsPerThousand, block),
  }));
  return { ...tariff, blocks };
}

type Figures = Omit<EqualRevenueRecord, 'text'>;

function describeResult(figures: Figures, currency: string): string {
  const { tariff, moved, isReached, price, blockPrices, target, revenue } = figures;
  const total = (amount: number): string => `${formatDecimals(amount, 2)} ${currency}`;
  const prices = describePrice(moved, moved === 'blocks' ? blockPrices : [price], currency);
  if (isReached)
    return `With ${prices}, ${tariff} yields ${total(revenue)} a month at today's use. The tariff in force yields ${total(target)}.`;
  const what = moved === 'fixed' ? 'fixed charge' : `price of ${moved === 'blocks' ? 'the blocks' : moved}`;
  const bound = revenue > target ? 'at least' : 'at most';
  return `No ${what} gives ${tariff} the revenue of the tariff in force, ${total(target)} a month at today's use. It yields ${bound} ${total(revenue)}, with ${prices}. The run uses that price, so the revenues are not equal.`;
}

/** Returns nothing if the response does not change the revenue. */
function describeResponse(figures: Figures, currency: string): string {
  const { tariff, moved, blockPrices, revenue, revenueWithResponse, priceWithResponse } = figures;
  if (revenueWithResponse === revenue) return '';
  const place = moved === 'blocks' && blockPrices.length > 1 ? 'the most expensive block' : moved;
  const remedy =
    priceWithResponse === null
      ? 'no price keeps the revenue'
      : `keeping the revenue takes ${describePrice(place, [priceWithResponse], currency)}`;
  return ` With the assumed response to prices, ${tariff} yields ${formatDecimals(revenueWithResponse, 2)} ${currency}, and ${remedy}.`;
}

/** `place` is `fixed`, `blocks` or the name of one block. */
function describePrice(place: string, prices: readonly number[], currency: string): string {
  const amounts = `${prices.map((one) => formatDecimals(one, 6)).join(' / ')} ${currency}`;
  if (place === 'fixed') return `a fixed charge of ${amounts}`;
  return `${amounts} per 1,000 tokens${place === 'blocks' ? '' : ` in ${place}`}`;
}

/** Writes two to `most` decimals, but never a number such as 1.234, which some readers take for a thousand. */
function formatDecimals(amount: number, most: number): string {
  const [whole, fraction] = amount.toFixed(most).split('.');
  const text = `${whole.replace(/\B(?=(\d{3})+$)/g, ',')}.${fraction.replace(/0+$/, '').padEnd(2, '0')}`;
  return isAmbiguous(text) ? `${text}0` : text;
}
