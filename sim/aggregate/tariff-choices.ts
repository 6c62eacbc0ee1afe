/** Which tariff each cluster chose, and what every tariff would charge today's members (todays-use.ts). */
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { compareBills, type BillComparison } from './bill-comparison.ts';
import type { Cluster } from './cluster.ts';
import { MICROS, type RunContext } from './context.ts';
import { findEqualRevenue, type EqualRevenueRecord } from './equal-revenue.ts';
import type { VoteRecord } from './records.ts';
import { findBestSupported, isAdoption } from './tariff-name.ts';
import type { BrokenLimit, NamedTariff } from './tariff-schedule.ts';
import { todaysEconomyOf } from './todays-use.ts';
import type { DecidedProposal } from './voting-body.ts';

/** A tariff's prices, in units of the currency. */
export interface TariffPrices {
  readonly name: string;
  readonly fixed: number;
  /** Free requests a day. */
  readonly lifeline: number;
  /** Tokens a month that the fixed charge includes. The blocks count only the tokens beyond them. */
  readonly prepaidTokens: number;
  /** The price of 1,000 tokens. The last block has no limit. */
  readonly blocks: readonly { readonly upToTokens: number | null; readonly price: number }[];
}

export interface ComparedTariff extends TariffPrices, BillComparison {
  /** The month whose members and use count as today's, from 1. */
  readonly month: number;
  /** The search that set one of its prices. */
  readonly equalRevenue: EqualRevenueRecord | null;
  /** Null unless the protocol refused the tariff. */
  readonly brokenLimit: BrokenLimit | null;
}

export interface TariffVote extends VoteRecord {
  readonly tariff: string;
  /** The tariff with which a members' assembly compared it. Null if the operators voted. */
  readonly rival: string | null;
}

export interface TariffChoice {
  readonly cluster: string;
  readonly today: TariffPrices;
  /** The name of the tariff of month 1: `first`, or `opening` if today's prices differ from it. */
  readonly opening: string;
  /** The scenario's other tariffs, and the adopted one. If none was adopted, the one with the most support takes its place. */
  readonly tariffs: readonly ComparedTariff[];
  /** The last adopted tariff, its first month, and the index of the vote that adopted it. Null if today's tariff stays. */
  readonly adopted: { readonly name: string; readonly month: number; readonly vote: number | null } | null;
  readonly votes: readonly TariffVote[];
}

/** A tariff with the prices that are compared, and the search that set one of them. */
interface PricedTariff {
  readonly terms: NamedTariff;
  readonly record: EqualRevenueRecord | null;
}

/** Returns an entry for each cluster that has a tariff besides today's. */
export function listTariffChoices(
  { scenario }: RunContext,
  clusters: readonly Cluster[],
  decided: readonly DecidedProposal[],
): TariffChoice[] {
  return clusters.flatMap((cluster) => {
    const { economy } = cluster;
    const own = decided.filter(({ record, tariff }) => record.body === cluster.name && tariff !== null);
    const [first] = economy.tariffs;
    const todays = todaysEconomyOf(scenario, cluster.name, economy);
    const [today] = todays.tariffs;
    const startsToday = JSON.stringify(pricesOf(today, todays)) === JSON.stringify(pricesOf(first, economy));
    if (startsToday && own.length === 0 && economy.tariffs.length === 1) return [];
    const opening = startsToday ? first.name : 'opening';
    const rename = (name: string): string => (name === first.name ? opening : name);
    const others = [
      ...(startsToday ? [] : [{ terms: { ...first, name: opening }, record: null }]),
      ...listOthers(cluster, own),
    ];
    const { todaysUse } = cluster;
    const comparisons = compareBills(
      todaysUse,
      today,
      others.map(({ terms }) => terms),
      minorUnitOf(economy.currency),
    );
    const { history, refused } = cluster.tariffs;
    const { tariff: latest, month } = history.at(-1)!;
    const vote = own.findLastIndex(
      ({ record, tariff }) => isAdoption(record) && tariff!.name === latest.name,
    );
    const adopted = { name: rename(latest.name), month: month + 1, vote: vote < 0 ? null : vote };
    return {
      cluster: cluster.name,
      today: pricesOf(today, todays),
      opening,
      tariffs: others.map(({ terms, record }, at) => ({
        ...pricesOf(terms, economy),
        month: todaysUse.month,
        equalRevenue: record,
        brokenLimit: refused.get(terms.name) ?? null,
        ...comparisons[at],
      })),
      adopted: startsToday && history.length === 1 ? null : adopted,
      votes: own.map(({ record, tariff, members }) => ({
        ...record,
        tariff: tariff!.name,
        rival: members?.[0] === undefined ? null : rename(members[0].rival),
      })),
    };
  });
}

/** Lists a cluster's later tariffs with the prices that the run used. The others are priced against the first tariff. */
function listOthers(cluster: Cluster, decided: readonly DecidedProposal[]): PricedTariff[] {
  const adopted = cluster.tariffs.history.slice(1).map(({ tariff }) => tariff);
  const used = [...decided.map(({ tariff }) => tariff!), ...adopted].map((terms) => ({
    terms,
    record: findSearch(cluster.equalRevenue.records, pricesOf(terms, cluster.economy)),
  }));
  const named = cluster.economy.tariffs.slice(1).map((terms): PricedTariff => {
    const known = used.findLast((one) => one.terms.name === terms.name);
    if (known !== undefined || terms.equalRevenue === undefined) return known ?? { terms, record: null };
    return findEqualRevenue(cluster, terms, terms.equalRevenue, 0);
  });
  const records = decided.map(({ record }) => record);
  const featured = used.at(adopted.length > 0 ? -1 : records.indexOf(findBestSupported(records)!));
  const isNamed = named.some(({ terms }) => terms.name === featured?.terms.name);
  return featured === undefined || isNamed ? named : [...named, featured];
}

function pricesOf(
  { name, fixedMicros, lifelineRequests, blocks }: NamedTariff,
  { prepaidTokens }: ResolvedEconomy,
): TariffPrices {
  return {
    name,
    fixed: fixedMicros / MICROS,
    lifeline: lifelineRequests,
    prepaidTokens,
    blocks: blocks.map(({ upToTokens, microsPerThousand }, i) => ({
      upToTokens: i === blocks.length - 1 ? null : upToTokens,
      price: microsPerThousand / MICROS,
    })),
  };
}

/** Returns the last search that gave a tariff these prices. */
function findSearch(
  searches: readonly EqualRevenueRecord[],
  { name, fixed, blocks }: TariffPrices,
): EqualRevenueRecord | null {
  const matches = (one: EqualRevenueRecord): boolean =>
    one.tariff === name &&
    one.fixed === fixed &&
    blocks.every(({ price }, i) => price === one.blockPrices[i]);
  return searches.findLast(matches) ?? null;
}
