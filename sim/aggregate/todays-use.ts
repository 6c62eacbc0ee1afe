/**
 * A cluster's members and their use today, to which any tariff can be applied. Today is the first month in which the
 * cluster has members, so neither growth nor random departures affect a price or a comparison of bills.
 */
import { sumOf } from '../base/arithmetic.ts';
import { withFreshExtensions } from '../extensions/registry.ts';
import { todaysPricesOf } from '../scenario/aggregate/todays-prices.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { RunContext } from './context.ts';
import { billTotal } from './demand.ts';
import { Subscribers, type Member, type MemberForecast } from './subscribers.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import { UserGroup } from './user-group.ts';

/** Returns a cluster's economy with today's tariff as its only one. */
export function todaysEconomyOf(
  scenario: ResolvedScenario,
  cluster: string,
  economy: ResolvedEconomy,
): ResolvedEconomy {
  const { prepaidTokens, ...terms } = todaysPricesOf(scenario, cluster);
  return { ...economy, prepaidTokens, tariffs: [{ ...economy.tariffs[0], ...terms }] };
}

export class TodaysUse {
  /** Counted from 1. */
  readonly month: number;
  readonly members: readonly Member[];
  /** The members' month under today's prices. */
  readonly today: readonly MemberForecast[];
  private readonly subscribers: Subscribers;

  constructor(scenario: ResolvedScenario, cluster: string, economy: ResolvedEconomy) {
    // A separate context keeps the forecasts out of the state and the warnings of the run's behaviours.
    const context = new RunContext(withFreshExtensions(scenario));
    const workloads = scenario.workloads.filter((one) => one.cluster === cluster);
    const starts = workloads.map(({ fromUs }) => context.monthAt(fromUs));
    context.month = Math.min(context.settings.months - 1, ...starts);
    const groups = workloads.map((one) => new UserGroup(context, one));
    const { tariffs, prepaidTokens } = todaysEconomyOf(scenario, cluster, economy);
    this.month = context.month + 1;
    this.subscribers = new Subscribers(context, cluster, economy, groups);
    this.members = this.subscribers.listMembers();
    const withTodaysPrepaid =
      prepaidTokens === economy.prepaidTokens
        ? this.subscribers
        : new Subscribers(context, cluster, { ...economy, prepaidTokens }, groups);
    this.today = withTodaysPrepaid.forecastMembers(tariffs[0]);
  }

  /** Returns a forecast for each of `members`. */
  forecast(tariff: NamedTariff): MemberForecast[] {
    return this.subscribers.forecastMembers(tariff, this.today);
  }

  /** Returns a function that sums the bills at today's use, for tariffs with the same lifeline as this one. */
  meterAtSameUse(tariff: NamedTariff): (priced: NamedTariff) => number {
    const forecasts = this.forecast(tariff);
    return (priced) =>
      sumOf(forecasts, (one) => billTotal(priced, one.prepaidTokens, one.sameUseTokens).micros);
  }

  /** Returns the sum of the bills after the members' assumed response to the prices, in micros. */
  sumWithResponse(tariff: NamedTariff): number {
    let micros = 0;
    this.subscribers.forecastEach(tariff, (billMicros) => (micros += billMicros));
    return micros;
  }
}
