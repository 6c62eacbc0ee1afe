/** Warns at the start of a run if the assumptions about people decide its result more than the input does. */
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { MICROS, type RunContext } from './context.ts';
import { billTotal } from './demand.ts';
import type { Planner } from './planner.ts';
import type { Span } from './population.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import type { AggregateWarningKind } from './warning-kinds.ts';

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

export class StartChecks {
  private readonly context: RunContext;
  private readonly planner: Planner;
  /** The spans of each group, by its name. */
  private readonly groups = new Map<string, Span[]>();

  constructor(context: RunContext, planner: Planner, spans: readonly Span[]) {
    this.context = context;
    this.planner = planner;
    for (const name of new Set(spans.map(({ group }) => group.name)))
      this.groups.set(
        name,
        spans.filter(({ group }) => group.name === name),
      );
  }

  /** A tariff with `equalRevenue` is checked later, when its price is known. */
  checkTariffs({ tariffs }: ResolvedEconomy): void {
    for (const tariff of tariffs)
      if (tariff.equalRevenue === undefined) this.check(tariff, tariff === tariffs[0]);
  }

  /** An income also sets the worth of an answer, so a wrong one can decide a vote. */
  checkIncomes(): void {
    let count = 0;
    for (const span of [...this.groups.values()].flat())
      for (let i = span.from; i < span.until; i++) if (this.planner.hasLowIncome(span, i)) count++;
    if (count > 0)
      this.context.warn(
        'low-incomes',
        `${this.planner.current.cluster}, low incomes`,
        `for ${count} of the members, today's bill exceeds the budget ("spends" times the table's income), so they never pay more than today; check these incomes, and leave the cell empty if one is unknown`,
      );
  }

  check(tariff: NamedTariff, isFirst = false): void {
    for (const [name, spans] of this.groups) {
      const { people, losing, requests } = this.forecast(spans, tariff, false);
      const suppressed = 1 - requests / this.forecast(spans, tariff, true).requests;
      const warn = (kind: AggregateWarningKind, topic: string, text: string): void =>
        this.context.warn(kind, `${this.planner.current.cluster}, ${topic}${name && ` of ${name}`}`, text);
      if (isFirst && losing / people >= MANY_LEAVING)
        warn(
          'drift',
          'baseline',
          `${percent(losing / people)} would leave although nothing changes, because their bill exceeds the assumed worth of their answers; if they are members today, set "aggregate.baseline: today"`,
        );
      if (suppressed >= MUCH_SUPPRESSED)
        warn(
          'budgets',
          'budgets',
          `they suppress ${percent(suppressed)} of the requests under the tariff ${tariff.name}; check "income" and "spends" in ${name === '' ? 'economy.people' : 'aggregate.groups'}`,
        );
    }
  }

  private forecast(spans: readonly Span[], tariff: NamedTariff, ignoresBudgets: boolean): Outlook {
    const { context, planner } = this;
    const sums = { people: 0, requests: 0, losing: 0 };
    for (const span of spans) {
      const stride = Math.ceil((span.until - span.from) / SAMPLE);
      planner.planSpan(
        span,
        tariff,
        (i, { tokens }, plan) => {
          const { micros } = billTotal(tariff, planner.prepaidOf(span, i), Math.round(plan.others * tokens));
          sums.people += stride;
          sums.requests += stride * (plan.lifeline + plan.others);
          if (leavesAtLoss(span) && plan.lifelineValue + plan.othersValue < micros / MICROS)
            sums.losing += stride;
        },
        { activeUs: context.settings.monthUs, stride, ignoresBudgets },
      );
    }
    return sums;
  }
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}

/** An extension's churn may depend on its state or on the month, so only the built-in one is examined. */
function leavesAtLoss({ group }: Span): boolean {
  const { name, parameters } = group.churn;
  return !group.keepsToday && name === 'dissatisfaction' && Number(parameters['loss']) > 0;
}
