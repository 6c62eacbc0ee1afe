/**
 * Which tariff each cluster chose, and what every tariff would charge its members compared with today's. The bills are
 * forecasts for the members and demand of the month in which the tariff was priced or decided. Today's tariff is
 * applied to the same month, so neither growth nor departures count as an effect of a tariff.
 */
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { withFreshExtensions } from '../extensions/registry.ts';
import { compareBills, type BillComparison, type TariffForecast } from './bill-comparison.ts';
import { Cluster } from './cluster.ts';
import { MICROS, RunContext } from './context.ts';
import type { EqualRevenueRecord } from './equal-revenue.ts';
import type { VoteRecord } from './records.ts';
import { isAdoption } from './tariff-name.ts';
import type { BrokenLimit, NamedTariff } from './tariff-schedule.ts';
import type { DecidedProposal } from './voting-body.ts';
import { todaysPricesOf } from '../scenario/aggregate/todays-prices.ts';

/** A tariff's prices, in units of the currency. */
export interface TariffPrices {
  readonly name: string;
  readonly fixed: number;
  /** Free requests a day. */
  readonly lifeline: number;
  /** The price of 1,000 tokens. The last block has no limit. */
  readonly blocks: readonly { readonly upToTokens: number | null; readonly price: number }[];
}

export interface ComparedTariff extends TariffPrices, BillComparison {
  /** The month whose members and demand are compared, from 1. */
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
  /** The scenario's other tariffs, and the adopted one. If none was adopted, the last proposed one takes its place. */
  readonly tariffs: readonly ComparedTariff[];
  /** The last adopted tariff, its first month, and the index of the vote that adopted it. Null if today's tariff stays. */
  readonly adopted: { readonly name: string; readonly month: number; readonly vote: number | null } | null;
  readonly votes: readonly TariffVote[];
}

/** Saves the members of each cluster that has just priced a tariff or voted on one, for `listTariffChoices`. */
export function saveMembersAtDecisions(
  { month }: RunContext,
  clusters: readonly Cluster[],
  decided: readonly DecidedProposal[],
): void {
  for (const cluster of clusters)
    if (
      listTariffVotes(cluster, decided).length > 0 ||
      cluster.equalRevenue.records.at(-1)?.month === month + 1
    )
      cluster.subscribers.saveMonth();
}

function listTariffVotes({ name }: Cluster, decided: readonly DecidedProposal[]): DecidedProposal[] {
  return decided.filter(({ record, tariff }) => record.body === name && tariff !== null);
}

/** Returns an entry for each cluster that has a tariff besides today's. */
export function listTariffChoices(
  { scenario }: RunContext,
  clusters: readonly Cluster[],
  decided: readonly DecidedProposal[],
): TariffChoice[] {
  // Copies of the clusters keep the forecasts out of the state and the warnings of the run's behaviours.
  let atStart: RunContext | undefined;
  const copyOf = (i: number, prepaidTokens: number): Cluster => {
    atStart ??= new RunContext(withFreshExtensions(scenario));
    atStart.month = 0;
    return new Cluster(atStart, {
      ...scenario.clusters[i],
      economy: { ...clusters[i].economy, prepaidTokens },
    });
  };
  return clusters.flatMap((cluster, i) => {
    const { economy } = cluster;
    const own = listTariffVotes(cluster, decided);
    const [first] = economy.tariffs;
    const { prepaidTokens, ...pinned } = todaysPricesOf(scenario, cluster.name);
    const today = { ...first, ...pinned };
    const hasSamePrepaid = prepaidTokens === economy.prepaidTokens;
    const startsToday = hasSamePrepaid && JSON.stringify(pricesOf(today)) === JSON.stringify(pricesOf(first));
    if (startsToday && own.length === 0 && economy.tariffs.length === 1) return [];
    const opening = startsToday ? first.name : 'opening';
    const rename = (name: string): string => (name === first.name ? opening : name);
    const copy = copyOf(i, economy.prepaidTokens);
    const others = [...(startsToday ? [] : [{ ...first, name: opening }]), ...listOthers(cluster, copy, own)];
    const todaysCopy = hasSamePrepaid ? copy : copyOf(i, prepaidTokens);
    const searches = [...cluster.equalRevenue.records, ...copy.equalRevenue.records];
    const terms = others.map((tariff) => {
      const prices = pricesOf(tariff);
      const equalRevenue = findSearch(searches, prices);
      const vote = own.findLast((one) => one.tariff!.name === tariff.name);
      const brokenLimit = cluster.tariffs.refused.get(tariff.name) ?? null;
      return { ...prices, month: equalRevenue?.month ?? vote?.record.month ?? 1, equalRevenue, brokenLimit };
    });
    const forecasts = others.map((tariff, at): TariffForecast => {
      atStart!.month = terms[at].month - 1;
      for (const { subscribers } of [copy, todaysCopy]) subscribers.restoreMonth(cluster.subscribers);
      const before = todaysCopy.subscribers.forecastMembers(today);
      const after = copy.subscribers.forecastMembers(tariff, before);
      return { tariff, members: copy.subscribers.listMembers(), before, after };
    });
    const comparisons = compareBills(today, forecasts, minorUnitOf(economy.currency));
    const { history } = cluster.tariffs;
    const { tariff: latest, month } = history.at(-1)!;
    const vote = own.findLastIndex(
      ({ record, tariff }) => isAdoption(record) && tariff!.name === latest.name,
    );
    const adopted = { name: rename(latest.name), month: month + 1, vote: vote < 0 ? null : vote };
    return {
      cluster: cluster.name,
      today: pricesOf(today),
      opening,
      tariffs: terms.map((one, at) => ({ ...one, ...comparisons[at] })),
      adopted: startsToday && history.length === 1 ? null : adopted,
      votes: own.map(({ record, tariff, members }) => ({
        ...record,
        tariff: tariff!.name,
        rival: members?.[0] === undefined ? null : rename(members[0].rival),
      })),
    };
  });
}

/** Lists a cluster's later tariffs with the prices that the run used. `copy` finds those that the run never needed. */
function listOthers(cluster: Cluster, copy: Cluster, decided: readonly DecidedProposal[]): NamedTariff[] {
  const adopted = cluster.tariffs.history.slice(1).map(({ tariff }) => tariff);
  const used = [...decided.map(({ tariff }) => tariff!), ...adopted];
  const named = cluster.economy.tariffs
    .slice(1)
    .map((tariff) => used.findLast(({ name }) => name === tariff.name) ?? copy.equalRevenue.price(tariff));
  const last = used.at(-1);
  return last === undefined || named.includes(last) ? named : [...named, last];
}

function pricesOf({ name, fixedMicros, lifelineRequests, blocks }: NamedTariff): TariffPrices {
  return {
    name,
    fixed: fixedMicros / MICROS,
    lifeline: lifelineRequests,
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
