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
  /** The month whose subscribers and demand the search used, from 1. */
  readonly month: number;
  readonly cluster: string;
  readonly tariff: string;
  /** The name of the tariff in force in that month. */
  readonly reference: string;
  /** `fixed`, `blocks`, or one block such as `block 2`. */
  readonly moved: string;
  /** If false, no price yields the target, and the run uses the one that comes closest. */
  readonly isReached: boolean;
  /** The found price. For `blocks`, it is that of the most expensive block. */
  readonly price: number;
  /** All prices of the resulting tariff. Those of the blocks are per 1,000 tokens. */
  readonly fixed: number;
  readonly blockPrices: readonly number[];
  /** The forecast sum of the monthly bills under the reference, and under the resulting tariff. */
  readonly target: number;
  readonly revenue: number;
  /** The result in words. */
  readonly text: string;
}

/** One cluster's searches. Revenue is the sum of the month's bills, paid or not, if all requests are answered. */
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
      const terms = this.search(tariff, equalRevenue);
      this.found.set(name, { month, terms });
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
      const price = found?.isReached ? Math.round(found.price * MICROS * factor) / MICROS : null;
      const meaning = `The price at which ${name} yields the revenue of the tariff in force`;
      return mean(`${prefix}price of ${name}, ${unit}`, price, { unit, meaning });
    });
  }

  private search(tariff: NamedTariff, moving: MovingPrice): NamedTariff {
    const { context, cluster } = this;
    const { currency } = cluster.economy;
    // A fixed charge is an amount that a bank can transfer.
    const stepMicros = moving === 'fixed' ? minorUnitOf(currency) : 1;
    const tariffAt = (steps: number): NamedTariff => withPrice(tariff, moving, steps * stepMicros);
    const targetMicros = this.forecastRevenue(cluster.tariff);
    const { price, isReached } = findPrice(
      (steps) => this.forecastRevenue(tariffAt(steps)),
      targetMicros,
      MAX_PRICE_MICROS / stepMicros,
    );
    const priced = tariffAt(price);
    const figures = {
      month: context.month + 1,
      cluster: cluster.name,
      tariff: tariff.name,
      reference: cluster.tariff.name,
      moved: nameMovingPrice(moving),
      isReached,
      price: (price * stepMicros) / MICROS,
      fixed: priced.fixedMicros / MICROS,
      blockPrices: priced.blocks.map(({ microsPerThousand }) => microsPerThousand / MICROS),
      target: targetMicros / MICROS,
      revenue: this.forecastRevenue(priced) / MICROS,
    };
    const text = describeResult(figures, currency);
    this.records.push(Object.freeze({ ...figures, text }));
    const subject = `${cluster.name}, equalRevenue of ${tariff.name}`;
    if (!isReached) context.warn('equal-revenue', subject, text);
    else if (targetMicros === 0)
      context.warn(
        'equal-revenue',
        subject,
        `the tariff in force yields nothing in month ${figures.month}, so the price is 0`,
      );
    return priced;
  }

  private forecastRevenue(tariff: TariffTerms): number {
    let micros = 0;
    this.cluster.subscribers.forecastEach(tariff, (billMicros) => (micros += billMicros));
    return micros;
  }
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

function describeResult(figures: Omit<EqualRevenueRecord, 'text'>, currency: string): string {
  const { tariff, moved, isReached, price, blockPrices, target, revenue } = figures;
  const total = (amount: number): string => `${formatDecimals(amount, 2)} ${currency}`;
  const perThousand = (prices: readonly number[]): string =>
    `${prices.map((one) => formatDecimals(one, 6)).join(' / ')} ${currency} per 1,000 tokens`;
  const prices =
    moved === 'fixed'
      ? `a fixed charge of ${formatDecimals(price, 6)} ${currency}`
      : moved === 'blocks'
        ? perThousand(blockPrices)
        : `${perThousand([price])} in ${moved}`;
  if (isReached)
    return `With ${prices}, ${tariff} yields ${total(revenue)} a month. The tariff in force yields ${total(target)}.`;
  const what = moved === 'fixed' ? 'fixed charge' : `price of ${moved === 'blocks' ? 'the blocks' : moved}`;
  const bound = revenue > target ? 'at least' : 'at most';
  return `No ${what} gives ${tariff} the revenue of the tariff in force, ${total(target)} a month. It yields ${bound} ${total(revenue)}, with ${prices}. The run uses that price, so the revenues are not equal.`;
}

/** Writes two to `most` decimals, but never a number such as 1.234, which some readers take for a thousand. */
function formatDecimals(amount: number, most: number): string {
  const [whole, fraction] = amount.toFixed(most).split('.');
  const text = `${whole.replace(/\B(?=(\d{3})+$)/g, ',')}.${fraction.replace(/0+$/, '').padEnd(2, '0')}`;
  return isAmbiguous(text) ? `${text}0` : text;
}
