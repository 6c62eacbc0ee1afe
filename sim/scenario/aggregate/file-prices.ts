/** Reads today's prices from a scenario file as it was written. */
import { CURRENCY } from '../../../formats/default-tariff.ts';
import { SourcePath, type Source } from '../../../formats/source.ts';
import { economySchema, type Economy } from '../economy/economy-schema.ts';
import { defaultEconomy, freeEconomy, readTariff } from '../economy/resolve-economy.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedCluster, ResolvedScenario } from '../resolved.ts';
import type { ResolvedPrices } from './resolved-aggregate.ts';
import { firstPricesOf, STATE_TODAY, withTodaysPrices } from './todays-prices.ts';
import { findKeys } from './written-keys.ts';

const PRICE_KEYS = ['fixed', 'blocks', 'lifeline', 'prepaid'] as const;
type WrittenPrices = Pick<Economy, (typeof PRICE_KEYS)[number]>;

export function readPrices({ prepaid, ...tariff }: WrittenPrices): Partial<ResolvedPrices> {
  return { ...readTariff(tariff), ...(prepaid === undefined ? {} : { prepaidTokens: prepaid }) };
}

/** The prices that a file gives a cluster before any override. */
export class FilePrices {
  private readonly written: Source;
  /** The file with its overrides. */
  private readonly main: Source;

  constructor(written: Source, main: Source) {
    this.written = written;
    this.main = main;
  }

  /** Returns today's free requests a day. Usage logs need them before the `aggregate` section is validated. */
  lifelineOf(cluster: string): number {
    const stated = findKeys(this.main, 'aggregate.today.lifeline').at(0)?.value;
    return typeof stated === 'number' ? stated : this.read(cluster).prices.lifelineRequests;
  }

  /** Returns the clusters, with the file's prices on those whose first tariff an override has changed. */
  applyTo(scenario: ResolvedScenario, problems: Problems): ResolvedCluster[] {
    const { clusters, workloads, aggregate } = scenario;
    return clusters.map((cluster) => {
      if (!workloads.some((one) => one.cluster === cluster.name && one.traits?.keepsToday)) return cluster;
      const { prices, currency } = this.read(cluster.name, problems);
      const { fixedMicros, blocks } = aggregate!.today ?? {};
      if (currency !== null && currency !== aggregate!.currency && (fixedMicros === undefined || !blocks))
        problems.addOfKey(
          new SourcePath(this.main, ['economy']),
          `today's prices are the file's, in ${currency}, but the run is in ${aggregate!.currency}`,
          `today's prices in ${aggregate!.currency}`,
          `Add "${STATE_TODAY}".`,
        );
      return withTodaysPrices(scenario, cluster, prices);
    });
  }

  /** The currency is null for a free service. An override can hide an invalid value, so `problems` receives those. */
  private read(cluster: string, problems?: Problems): { prices: ResolvedPrices; currency: string | null } {
    const sections = ['economy', `clusters.${cluster}.economy`];
    const hasEconomy = sections.some((section) => findKeys(this.written, section).length > 0);
    const values: WrittenPrices = {};
    for (const key of PRICE_KEYS) {
      if (findKeys(this.main, `aggregate.today.${key}`).length > 0) continue;
      const found = [...sections, 'aggregate.today']
        .flatMap((section) => findKeys(this.written, `${section}.${key}`))
        .at(-1);
      if (found === undefined) continue;
      const parsed = economySchema.shape[key].safeParse(found.value, { jitless: true });
      if (parsed.success) Object.assign(values, { [key]: parsed.data });
      else problems?.addIssues(found.place, found.value, parsed.error.issues);
    }
    const usual = hasEconomy ? defaultEconomy() : freeEconomy(CURRENCY);
    const currency = (values.fixed ?? values.blocks?.[0].price)?.currency ?? (hasEconomy ? CURRENCY : null);
    return { prices: { ...firstPricesOf(usual), ...readPrices(values) }, currency };
  }
}
