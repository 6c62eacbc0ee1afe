/** Plans each person's month under a tariff, from their group's demand or from their own use today. */
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import { power } from '../base/arithmetic.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { MICROS, type RunContext } from './context.ts';
import {
  planAhead,
  planMonth,
  plansAhead,
  priceSteps,
  respondTo,
  type Buyer,
  type Plan,
  type PriceStep,
  type Wants,
} from './demand.ts';
import { Habit, withinLifeline, type ObservedUse, type Today } from './habit.ts';
import type { Subject } from './hook.ts';
import { ATTACHMENT, type Population, type Span } from './population.ts';
import { todaysPricesOf } from '../scenario/aggregate/todays-prices.ts';
import type { PriceResponse } from './definitions.ts';

/** The subscriber whose behaviour is being called. One object serves all calls, and only extensions need the id. */
class CurrentSubscriber implements Subject {
  readonly cluster: string;
  index = 0;
  private readonly ids: string[] = [];

  constructor(cluster: string) {
    this.cluster = cluster;
  }

  get person(): string {
    return (this.ids[this.index] ??= `subscriber ${this.index + 1} of ${this.cluster}`);
  }
}

interface PlanOptions {
  /** Replaces the time for which the group is active in this month. */
  readonly activeUs?: number;
  /** Visits only every so many people. */
  readonly stride?: number;
  readonly ignoresBudgets?: boolean;
}

export class Planner {
  readonly current: CurrentSubscriber;
  /** By person. Only those whose baseline is today have one. */
  readonly habits: (Habit | undefined)[] = [];
  private readonly context: RunContext;
  private readonly economy: ResolvedEconomy;
  private readonly people: Population;

  constructor(context: RunContext, cluster: string, economy: ResolvedEconomy, people: Population) {
    const { scenario, settings } = context;
    const { monthUs, dayUs } = settings;
    const { prepaidTokens, ...terms } = todaysPricesOf(scenario, cluster);
    const today = { tariff: { ...economy.tariffs[0], ...terms }, prepaidTokens, days: monthUs / dayUs };
    this.context = context;
    this.economy = economy;
    this.people = people;
    this.current = new CurrentSubscriber(cluster);
    if (people.spans.some(({ group }) => group.keepsToday))
      this.habits = people.spans.flatMap((span) => this.learnHabits(span, today));
  }

  private learnHabits(span: Span, today: Today): (Habit | undefined)[] {
    const { context, people, current } = this;
    const { group, from, until } = span;
    if (!group.keepsToday) return Array.from({ length: until - from });
    const useOf = this.observe(span);
    const habits = Array.from({ length: until - from }, (_, row) => {
      const i = (current.index = from + row);
      const income = people.incomeMicros[i] / MICROS;
      const key = people.keys[i];
      const respond = (price: number, worth: number): PriceResponse =>
        respondTo(context, group.use, { price, worth, income }, key, current);
      const plan = (steps: readonly PriceStep[], wanted: number, worth: number): number =>
        planAhead(context, group.use, steps, { key, income, worth, budget: Infinity }, wanted, current)
          .others;
      return new Habit(
        { ...today, prepaidTokens: today.prepaidTokens + extraPrepaidOf(span, i) },
        useOf(row),
        income * worthPerIncome(span),
        people.draw(i, ATTACHMENT),
        { respond, plan: plansAhead(group.use) ? plan : undefined },
      );
    });
    if (habits.some(({ isContradicted }) => isContradicted))
      context.warn(
        'contradicted-use',
        `${current.cluster}, today`,
        `"${group.use.name}" cannot give the use that some members have at today's prices; set "use: willingness-to-pay" in "aggregate"`,
      );
    return habits;
  }

  /** Returns the monthly use of each of a group's people today, by their position in the group. */
  private observe(span: Span): (row: number) => ObservedUse {
    const { group, from } = span;
    const { members } = group.workload;
    const { monthUs } = this.context.settings;
    if (members === undefined) {
      const byLevel = this.people.shareDemand(span, monthUs / group.meanGapUs);
      return (row) => {
        const requests = byLevel[this.people.level[from + row]];
        return { requests, tokens: requests * group.tokens };
      };
    }
    const { requests, contextTokens, generatedTokens, lifelineRequests, lifelineTokens } = members;
    const scale = monthUs / members.periodUs;
    return (row) => ({
      requests: scale * requests[row],
      tokens:
        scale * (contextTokens ? contextTokens[row] + generatedTokens![row] : requests[row] * group.tokens),
      lifelineRequests: lifelineRequests && scale * lifelineRequests[row],
      lifelineTokens: lifelineTokens && scale * lifelineTokens[row],
    });
  }

  /** Returns the tokens that a person's fixed charge includes. */
  prepaidOf(span: Span, i: number): number {
    return this.economy.prepaidTokens + extraPrepaidOf(span, i);
  }

  /** Returns the least that a person can spend in a month, whatever their income: today's bill, or without limit. */
  leastBudgetMicros(i: number): number {
    return this.people.hasBudget[i] === 0 ? Infinity : (this.habits[i]?.billMicros ?? 0);
  }

  /** Returns true if the income in a member's table gives a budget below today's bill. */
  hasLowIncome({ group, from, spendsPpm }: Span, i: number): boolean {
    const incomeMicros = group.workload.members?.incomeMicros?.[i - from] ?? null;
    return incomeMicros !== null && (incomeMicros * spendsPpm) / MICROS < this.habits[i]!.billMicros;
  }

  /** Calls `visit` with the plan of each person of a group under a tariff. */
  planSpan(
    span: Span,
    tariff: TariffTerms,
    visit: (i: number, wants: Wants, plan: Plan) => void,
    options: PlanOptions = {},
  ): void {
    const { context, economy, people } = this;
    const { group, from, until, spendsPpm } = span;
    const { activeUs = group.activeUs(context.nowUs, context.endUs), stride = 1 } = options;
    const { dayUs, monthUs, growthPpm } = context.settings;
    const growth = power(1 + growthPpm / MICROS, context.month / 12);
    const byLevel = people.shareDemand(span, (activeUs / group.meanGapUs) * growth).map((wanted): Wants => {
      const lifeline = withinLifeline(wanted, activeUs / dayUs, tariff.lifelineRequests);
      return { wanted, lifeline, others: wanted - lifeline, tokens: group.tokens };
    });
    const usualSteps = priceSteps(tariff, economy.prepaidTokens, group.tokens);
    const perIncome = worthPerIncome(span);
    for (let i = from; i < until; i += stride) {
      const habit = this.habits.at(i);
      const income = people.incomeMicros[i] / MICROS;
      const wants =
        habit?.wantsUnder(tariff.lifelineRequests, growth, activeUs / monthUs) ?? byLevel[people.level[i]];
      const steps =
        habit === undefined ? usualSteps : priceSteps(tariff, this.prepaidOf(span, i), wants.tokens);
      const leastMicros = options.ignoresBudgets === true ? Infinity : this.leastBudgetMicros(i);
      const buyer: Buyer = {
        key: people.keys[i],
        income,
        worth: habit?.worth ?? income * perIncome,
        budget: (Math.max(income * spendsPpm, leastMicros) - tariff.fixedMicros) / MICROS,
      };
      this.current.index = i;
      visit(i, wants, planMonth(context, group.use, steps, buyer, wants, this.current));
    }
  }
}

function extraPrepaidOf({ group, from }: Span, i: number): number {
  return group.workload.members?.extraPrepaidTokens?.[i - from] ?? 0;
}

function worthPerIncome({ worthMicros, averageIncomeMicros }: Span): number {
  return averageIncomeMicros === 0 ? 0 : worthMicros / averageIncomeMicros;
}
