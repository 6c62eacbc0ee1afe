/**
 * Which tariff each cluster chose, and what every tariff would charge its members compared with today's. The bills are
 * forecasts for the members of month 1, so neither growth nor departures count as an effect of a tariff.
 */
import { withFreshExtensions } from '../extensions/registry.ts';
import { Cluster } from './cluster.ts';
import { quintilesOfCohort } from './cohorts.ts';
import { MICROS, RunContext } from './context.ts';
import type { VoteRecord } from './records.ts';
import { isAdoption } from './tariff-name.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import type { DecidedProposal } from './voting-body.ts';

/** A tariff's prices, in units of the currency. */
export interface TariffPrices {
  readonly name: string;
  readonly fixed: number;
  /** Free requests a day. */
  readonly lifeline: number;
  /** The price of 1,000 tokens. The last block has no limit. */
  readonly blocks: readonly { readonly upToTokens: number | null; readonly price: number }[];
}

/** One cohort's monthly bills under today's tariff and under another. */
export interface BillRecord {
  readonly group: string;
  /** The quintiles of income and of use, as in `CohortRecord`. */
  readonly quintile: number;
  readonly useQuintile: number;
  readonly members: number;
  readonly billsBefore: number;
  readonly billsAfter: number;
  /** Members whose bill is higher than today, and lower. */
  readonly payMore: number;
  readonly payLess: number;
  /** For each earlier entry of `TariffChoice.tariffs`, the members whose bill differs between the two tariffs. */
  readonly differing: readonly number[];
}

export interface ComparedTariff extends TariffPrices {
  /** All tariffs of a cluster list the same cohorts, in the same order. */
  readonly cohorts: readonly BillRecord[];
}

export interface TariffVote extends VoteRecord {
  readonly tariff: string;
  /** The tariff with which a members' assembly compared it. Null if the operators voted. */
  readonly rival: string | null;
}

export interface TariffChoice {
  readonly cluster: string;
  readonly today: TariffPrices;
  /** The name of the tariff of month 1: `first`, or `opening` if `aggregate.today` says that today's prices differ. */
  readonly opening: string;
  /** The scenario's other tariffs, and the adopted one. If none was adopted, the last proposed one takes its place. */
  readonly tariffs: readonly ComparedTariff[];
  /** The last adopted tariff, its first month, and the index of the vote that adopted it. Null if today's tariff stays. */
  readonly adopted: { readonly name: string; readonly month: number; readonly vote: number | null } | null;
  readonly votes: readonly TariffVote[];
}

/** Returns an entry for each cluster that has a tariff besides today's. */
export function listTariffChoices(
  { scenario, settings }: RunContext,
  clusters: readonly Cluster[],
  decided: readonly DecidedProposal[],
): TariffChoice[] {
  // Copies of the clusters keep the forecasts out of the state and the warnings of the run's behaviours.
  let atStart: RunContext | undefined;
  const copyOf = (i: number, prepaidTokens: number): Cluster => {
    atStart ??= new RunContext(withFreshExtensions(scenario));
    return new Cluster(atStart, {
      ...scenario.clusters[i],
      economy: { ...clusters[i].economy, prepaidTokens },
    });
  };
  return clusters.flatMap((cluster, i) => {
    const { economy } = cluster;
    const own = decided.filter(({ record, tariff }) => record.body === cluster.name && tariff !== null);
    const [first] = economy.tariffs;
    const { prepaidTokens = economy.prepaidTokens, ...pinned } = settings.today ?? {};
    const today = { ...first, ...pinned };
    const hasSamePrepaid = prepaidTokens === economy.prepaidTokens;
    const startsToday = hasSamePrepaid && JSON.stringify(pricesOf(today)) === JSON.stringify(pricesOf(first));
    if (startsToday && own.length === 0 && economy.tariffs.length === 1) return [];
    const opening = startsToday ? first.name : 'opening';
    const rename = (name: string): string => (name === first.name ? opening : name);
    const copy = copyOf(i, economy.prepaidTokens);
    const others = [...(startsToday ? [] : [{ ...first, name: opening }]), ...listOthers(cluster, copy, own)];
    const before = forecastBills(hasSamePrepaid ? copy : copyOf(i, prepaidTokens), today);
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
      tariffs: compareBills(copy, before, others),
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

/** Returns each member's bill in micros. */
function forecastBills({ subscribers }: Cluster, tariff: NamedTariff): number[] {
  const bills: number[] = [];
  subscribers.forecastEach(tariff, (billMicros) => void bills.push(billMicros));
  return bills;
}

function compareBills(
  cluster: Cluster,
  before: readonly number[],
  tariffs: readonly NamedTariff[],
): ComparedTariff[] {
  const members = cluster.subscribers.listMembers();
  const after = tariffs.map((tariff) => forecastBills(cluster, tariff));
  const placesByCohort = new Map<number, number[]>();
  members.forEach(({ cohort }, place) => {
    if (!placesByCohort.has(cohort)) placesByCohort.set(cohort, []);
    placesByCohort.get(cohort)!.push(place);
  });
  const cohorts = [...placesByCohort].sort(([a], [b]) => a - b);
  return after.map((bills, i) => ({
    ...pricesOf(tariffs[i]),
    cohorts: cohorts.map(([cohort, places]): BillRecord => {
      const total = (micros: readonly number[]): number =>
        places.reduce((sum, at) => sum + micros[at], 0) / MICROS;
      const count = (test: (at: number) => boolean): number =>
        places.reduce((sum, at) => sum + Number(test(at)), 0);
      return {
        group: members[places[0]].group,
        ...quintilesOfCohort(cohort),
        members: places.length,
        billsBefore: total(before),
        billsAfter: total(bills),
        payMore: count((at) => bills[at] > before[at]),
        payLess: count((at) => bills[at] < before[at]),
        differing: after.slice(0, i).map((other) => count((at) => bills[at] !== other[at])),
      };
    }),
  }));
}
