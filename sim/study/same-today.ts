/** Gives the files of a comparison the same prices for today, if they describe the same members. */
import { sumOf } from '../base/arithmetic.ts';
import { STATE_TODAY, todaysPricesOf, withTodaysPrices } from '../scenario/aggregate/todays-prices.ts';
import type { ResolvedCluster, ResolvedScenario, ResolvedWorkload } from '../scenario/resolved.ts';
import { StudyError, type Variant } from './variant.ts';

/** The people of one cluster whose use was observed at today's prices. */
interface Membership {
  readonly scenario: ResolvedScenario;
  readonly cluster: ResolvedCluster;
  /** The groups, by a description of their use. */
  readonly groups: ReadonlyMap<string, ResolvedWorkload>;
  /** The same description of all groups together, which ignores the order and the grouping of a table's rows. */
  readonly everyone: string;
}

/**
 * A second file with the same members and another first tariff describes a change of prices. Its members therefore
 * respond from the prices of the first file, unless it states `aggregate.today`. Throws StudyError.
 *
 * @param files the file of each variant
 */
export function shareTodaysPrices(variants: readonly Variant[], files: readonly string[]): Variant[] {
  if (new Set(files).size === 1) return [...variants];
  const memberships = variants.map(({ scenario }) => listMemberships(scenario));
  return variants.map((variant, i) => {
    const earlier = memberships.slice(0, files.indexOf(files[i]));
    let { scenario } = variant;
    for (const own of memberships[i]) {
      const same = earlier.map((all) => all.filter((one) => isSame(one, own))).find(({ length }) => length);
      const first = same?.find(({ cluster }) => cluster.name === own.cluster.name) ?? same?.[0];
      if (first !== undefined) {
        scenario = adoptPrices(scenario, own, first, files[i]);
        continue;
      }
      const unclear = earlier.findIndex((others) => hasUnclearPrices(own, memberships[i], others));
      if (unclear >= 0)
        throw new StudyError(
          `${files[i]} has other prices than ${files[unclear]}, and its members or their use differ too, so it is unclear which prices they pay today. ` +
            `Add "${STATE_TODAY}" to it, with the earlier file's prices to simulate a change, or with its own.`,
        );
    }
    return scenario === variant.scenario ? variant : { ...variant, scenario };
  });
}

/** Returns true if `shareTodaysPrices` would change or refuse the second scenario, so that saved runs of both are not comparable. */
export function hasOtherToday(first: ResolvedScenario, second: ResolvedScenario): boolean {
  const variants = [first, second].map((scenario) => ({ name: scenario.name, settings: {}, scenario }));
  try {
    return shareTodaysPrices(variants, ['first', 'second'])[1].scenario !== second;
  } catch (error) {
    if (error instanceof StudyError) return true;
    throw error;
  }
}

function listMemberships(scenario: ResolvedScenario): Membership[] {
  return scenario.clusters.flatMap((cluster) => {
    const own = scenario.workloads.filter((one) => one.cluster === cluster.name && one.traits?.keepsToday);
    if (own.length === 0) return [];
    const groups = new Map(own.map((one) => [describeUse(one).join(), one]));
    return { scenario, cluster, groups, everyone: own.flatMap(describeUse).sort().join() };
  });
}

/** Returns a text for each row of a table, or one for a group of `users`. */
function describeUse({ members, users, meanGapUs }: ResolvedWorkload): string[] {
  if (members === undefined) return [`${users} every ${meanGapUs}`];
  return members.requests.map((requests, row) => `${requests} ${members.contextTokens?.[row]}`);
}

/** A file may add or remove a group. Most of its members must then be in groups that the earlier file has too. */
function isSame(earlier: Membership, own: Membership): boolean {
  const count = (groups: Iterable<ResolvedWorkload>): number => sumOf([...groups], ({ users }) => users);
  const shared = [...own.groups].filter(([use]) => earlier.groups.has(use)).map(([, group]) => group);
  return earlier.everyone === own.everyone || count(shared) > count(own.groups.values()) / 2;
}

/**
 * Returns true if an earlier file differs in a price that `aggregate.today` leaves open. Another table can describe
 * another cooperative, or the same one in another month or with one more member.
 */
function hasUnclearPrices(
  own: Membership,
  all: readonly Membership[],
  others: readonly Membership[],
): boolean {
  const stated = own.scenario.aggregate!.today;
  const pricesOf = ({ scenario, cluster }: Membership): string =>
    JSON.stringify({ ...todaysPricesOf(scenario, cluster.name), ...stated });
  const counterparts =
    all.length === 1 && others.length === 1
      ? others
      : others.filter(({ cluster }) => cluster.name === own.cluster.name);
  return counterparts.some((one) => pricesOf(one) !== pricesOf(own));
}

function adoptPrices(
  scenario: ResolvedScenario,
  own: Membership,
  first: Membership,
  file: string,
): ResolvedScenario {
  const { currency, today = {} } = scenario.aggregate!;
  const firstCurrency = first.scenario.aggregate!.currency;
  if (currency !== firstCurrency && (today.fixedMicros === undefined || today.blocks === undefined))
    throw new StudyError(
      `${file} has the members of an earlier file, whose prices are in ${firstCurrency}. ` +
        `State today's prices in ${currency}: add "${STATE_TODAY}" to ${file}.`,
    );
  const cluster = withTodaysPrices(scenario, own.cluster, todaysPricesOf(first.scenario, first.cluster.name));
  if (cluster === own.cluster) return scenario;
  // The rows of a usage log count its free requests under today's lifeline, so they come from the first file too.
  const withRowsOfFirst = (workload: ResolvedWorkload): ResolvedWorkload => {
    if (workload.cluster !== cluster.name || today.lifelineRequests !== undefined) return workload;
    const { lifelineRequests, lifelineTokens } =
      first.groups.get(describeUse(workload).join())?.members ?? {};
    if (workload.members === undefined || !lifelineRequests || !lifelineTokens) return workload;
    return { ...workload, members: { ...workload.members, lifelineRequests, lifelineTokens } };
  };
  return {
    ...scenario,
    clusters: scenario.clusters.map((one) => (one === own.cluster ? cluster : one)),
    workloads: scenario.workloads.map(withRowsOfFirst),
  };
}
