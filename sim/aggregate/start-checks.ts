/** Warns at the start of a run if the assumptions about people decide its result more than the input does. */
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { MICROS, type RunContext } from './context.ts';
import { billTotal } from './demand.ts';
import type { Planner } from './planner.ts';
import type { Span } from './population.ts';
import type { NamedTariff } from './tariff-schedule.ts';

/** The most people of a group who are examined. */
const SAMPLE = 2_000;
/** The shares of a group that leaves, and of its requests that budgets suppress, at which a run warns. */
const MANY_LEAVING = 0.1;
const MUCH_SUPPRESSED = 0.2;

/** A group's first whole month, if every request is answered. */
interface Outlook {
  readonly people: number;
  readonly requests: number;
  /** The people whose bill exceeds the value of their answers. */
  readonly losing: number;
}

export function checkStart(
  context: RunContext,
  economy: ResolvedEconomy,
  planner: Planner,
  spans: readonly Span[],
): void {
  const forecast = (own: readonly Span[], tariff: NamedTariff, ignoresBudgets: boolean): Outlook => {
    const sums = { people: 0, requests: 0, losing: 0 };
    for (const span of own) {
      const stride = Math.ceil((span.until - span.from) / SAMPLE);
      planner.planSpan(
        span,
        tariff,
        (i, { tokens }, plan) => {
          const bill =
            billTotal(tariff, planner.prepaidOf(span, i), Math.round(plan.others * tokens)).micros / MICROS;
          sums.people += stride;
          sums.requests += stride * (plan.lifeline + plan.others);
          if (leavesAtLoss(span) && plan.lifelineValue + plan.othersValue < bill) sums.losing += stride;
        },
        { activeUs: context.settings.monthUs, stride, ignoresBudgets },
      );
    }
    return sums;
  };
  // A price that `equalRevenue` sets is not known yet.
  const tariffs = economy.tariffs.filter(({ equalRevenue }) => equalRevenue === undefined);
  const percent = (share: number): string => `${Math.round(100 * share)} %`;
  for (const name of new Set(spans.map(({ group }) => group.name))) {
    const own = spans.filter(({ group }) => group.name === name);
    const subject = (topic: string): string => `${planner.current.cluster}, ${topic}${name && ` of ${name}`}`;
    const outlooks = tariffs.map((tariff) => forecast(own, tariff, false));
    const leaving = outlooks[0].losing / outlooks[0].people;
    if (leaving >= MANY_LEAVING)
      context.warn(
        subject('baseline'),
        `${percent(leaving)} would leave although nothing changes, because their bill exceeds the assumed worth of their answers; if they are members today, set "aggregate.baseline: today"`,
      );
    tariffs.forEach((tariff, i) => {
      const suppressed = 1 - outlooks[i].requests / forecast(own, tariff, true).requests;
      if (suppressed >= MUCH_SUPPRESSED)
        context.warn(
          subject('budgets'),
          `they suppress ${percent(suppressed)} of the requests under the tariff ${tariff.name}; check "income" and "spends" in ${name === '' ? 'economy.people' : 'aggregate.groups'}`,
        );
    });
  }
}

/** An extension's churn may depend on its state or on the month, so only the built-in one is examined. */
function leavesAtLoss({ group }: Span): boolean {
  const { name, parameters } = group.churn;
  return !group.keepsToday && name === 'dissatisfaction' && Number(parameters['loss']) > 0;
}
