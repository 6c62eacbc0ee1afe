/**
 * Today's prices are those at which the members' use was observed: `aggregate.today`, or else the first tariff as the
 * file states it. An override of that tariff is a change to which members respond, so it never moves today's prices.
 */
import { CURRENCY } from '../../../formats/default-tariff.ts';
import { freeEconomy } from '../economy/resolve-economy.ts';
import type { ResolvedEconomy } from '../economy/resolved-economy.ts';
import type { ResolvedCluster, ResolvedScenario } from '../resolved.ts';
import type { ResolvedPrices } from './resolved-aggregate.ts';

/** The line that a scenario needs if today's prices cannot be inferred. */
export const STATE_TODAY =
  'aggregate: { today: { fixed: AMOUNT, blocks: [{ price: AMOUNT }], lifeline: N, prepaid: N } }';

export function firstPricesOf({ tariffs: [first], prepaidTokens }: ResolvedEconomy): ResolvedPrices {
  const { fixedMicros, lifelineRequests, blocks } = first;
  return { fixedMicros, lifelineRequests, blocks, prepaidTokens };
}

export function todaysPricesOf(scenario: ResolvedScenario, name: string): ResolvedPrices {
  return pricesOf(
    scenario,
    scenario.clusters.find((one) => one.name === name)!,
  );
}

function pricesOf({ aggregate }: ResolvedScenario, cluster: ResolvedCluster): ResolvedPrices {
  const { economy = freeEconomy(CURRENCY), today = firstPricesOf(economy) } = cluster;
  return { ...today, ...aggregate!.today };
}

/** Returns a cluster whose members' use was observed at `prices`, except where the scenario states `aggregate.today`. */
export function withTodaysPrices(
  scenario: ResolvedScenario,
  cluster: ResolvedCluster,
  prices: ResolvedPrices,
): ResolvedCluster {
  const changed = { ...cluster, today: prices };
  const [before, after] = [cluster, changed].map((one) => JSON.stringify(pricesOf(scenario, one)));
  return before === after ? cluster : changed;
}
