import { closingBalance } from '../../core/economy/billing/bill.ts';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { addTokens, createMeter, totalOf, type BillTotal } from '../../core/economy/billing/meter.ts';
import { shareOf } from '../../core/economy/ledger/amounts.ts';
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import type { Digest } from '../../core/kernel/digest.ts';
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import { expectNumber } from '../extensions/guard.ts';
import { randomRoot } from '../extensions/random.ts';
import { incomesOf } from '../people/economy/incomes.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { meanCapped, power, sumOf } from '../base/arithmetic.ts';
import { Cohort, cohortIndex, quintilesOf, reportCohorts } from './cohorts.ts';
import { MICROS, type RunContext } from './context.ts';
import type { AggregateContext, ChurnBehaviour, SubscriberView } from './definitions.ts';
import type { Subject } from './hook.ts';
import { checkMeanSize, planMonth, priceSteps, type Plan } from './demand.ts';
import { ARREARS, LIFELINE, PAID, type UserGroup } from './user-group.ts';

/** Salts for random sampling. */
const INCOME = 1;
const APPETITE = 2;
const HABIT = 3;
const CLOSES = 4;
const WHEN = 5;
const CHURN = 6;

const WORDS = 4_294_967_296;
/** The number of levels of demand. People at one level want the same number of requests. */
const LEVELS = 64;
/** Greater than the largest number of people, so that a sample and an index fit into one sortable number. */
const INDEXES = 2_097_152;
/** The weight of the latest bill in the usual bill. */
const HABITUATION = 1 / 6;

const SUBSCRIBED = 0;
const LEFT = 1;
/** The account was closed by `people.close` or by insolvency, and is never reopened. */
const CLOSED = 2;

/** Returns the bill for a month's tokens beyond the lifeline. */
export function billTotal(tariff: TariffTerms, prepaidTokens: number, tokens: number): BillTotal {
  const meter = createMeter();
  addTokens(meter, tariff, prepaidTokens, tokens);
  return totalOf(meter, tariff.fixedMicros);
}

/** The sums over a cluster's subscribers in one month. */
export class MonthTotals {
  people = 0;
  subscribers = 0;
  left = 0;
  returned = 0;
  inArrears = 0;
  demand = 0;
  wanted = 0;
  sent = 0;
  answered = 0;
  surplus = 0;
  chargedMicros = 0;
  renewalMicros = 0;
  paidMicros = 0;
  debtMicros = 0;
  /** The sum of all closing balances. */
  balanceMicros = 0;
}

/** A person who subscribes in the current month. */
export interface Member {
  readonly number: number;
  /** The key of the person's random streams. */
  readonly key: number;
  readonly group: string;
  readonly cohort: number;
}

/** The people of one group have consecutive indexes. */
interface Span {
  readonly group: UserGroup;
  readonly from: number;
  readonly until: number;
}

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

const churn = (behaviour: ChurnBehaviour, view: SubscriberView, context: AggregateContext): number =>
  behaviour.churn(view, context);
const expectProbability = expectNumber(0, 1);

/** The people of one cluster. Every sample is keyed by the person, so variants of a scenario share their random numbers. */
export class Subscribers {
  private readonly context: RunContext;
  private readonly economy: ResolvedEconomy;
  private readonly spans: Span[] = [];
  private readonly appetites: readonly number[];
  private readonly groupNames: readonly string[];
  private cohorts: readonly Cohort[] = [];
  private readonly keys: Int32Array;
  private readonly incomeMicros: Float64Array;
  private readonly cohort: Uint32Array;
  private readonly level: Uint8Array;
  private readonly neverPays: Uint8Array;
  /** The last month before the account is closed, or -1. */
  private readonly lastMonth: Int16Array;
  private readonly status: Uint8Array;
  private readonly balanceMicros: Float64Array;
  /** NaN before the first bill. */
  private readonly usualBill: Float64Array;
  /** The current month: wanted requests, and then the four fields of a Plan, for each person. */
  private readonly plans: Float64Array;
  private readonly coinMicros: number;
  private readonly current: CurrentSubscriber;

  constructor(context: RunContext, cluster: string, economy: ResolvedEconomy, groups: readonly UserGroup[]) {
    const count = sumOf(groups, ({ workload }) => workload.users);
    const { people } = economy;
    this.context = context;
    this.economy = economy;
    this.current = new CurrentSubscriber(cluster);
    this.coinMicros = minorUnitOf(economy.currency);
    this.appetites = incomesOf(LEVELS, MICROS, context.settings.spreadPpm);
    this.keys = new Int32Array(count);
    const root = randomRoot(context.scenario.seed, 'subscribers');
    groups.forEach((group, number) => {
      const from = this.spans.at(-1)?.until ?? 0;
      const { users } = group.workload;
      this.spans.push({ group, from, until: from + users });
      const first = drawKeyed(root, keyOfName(cluster), number);
      for (let i = 0; i < users; i++) this.keys[from + i] = drawKeyed(first, i, 0);
    });
    this.incomeMicros = new Float64Array(count);
    const byIncome = new Uint8Array(count);
    const incomes = incomesOf(count, people.incomeMicros, people.inequalityPpm);
    this.shuffle(0, count, INCOME).forEach((i, rank) => {
      this.incomeMicros[i] = incomes[rank];
      byIncome[i] = Math.floor((5 * rank) / count);
    });
    this.level = new Uint8Array(count);
    for (const { from, until } of this.spans)
      this.shuffle(from, until, APPETITE).forEach((i, rank) => {
        this.level[i] = Math.floor((LEVELS * (rank + 0.5)) / (until - from));
      });
    const rates = new Float64Array(count);
    for (const span of this.spans) {
      const byLevel = this.shareDemand(span, 1 / span.group.meanGapUs);
      for (let i = span.from; i < span.until; i++) rates[i] = byLevel[this.level[i]];
    }
    const byUse = quintilesOf(rates);
    this.groupNames = [...new Set(groups.map(({ name }) => name))];
    this.cohort = new Uint32Array(count);
    for (const { group, from, until } of this.spans) {
      const named = this.groupNames.indexOf(group.name);
      for (let i = from; i < until; i++) this.cohort[i] = cohortIndex(named, byIncome[i], byUse[i]);
    }
    this.resetCohorts();
    this.neverPays = new Uint8Array(count).map((_, i) =>
      Number(this.draw(i, HABIT) * MICROS < people.neverPpm),
    );
    this.lastMonth = new Int16Array(count).map((_, i) =>
      this.draw(i, CLOSES) * MICROS < people.closesPpm
        ? Math.floor(this.draw(i, WHEN) * context.settings.months)
        : -1,
    );
    this.status = new Uint8Array(count);
    this.balanceMicros = new Float64Array(count);
    this.usualBill = new Float64Array(count).fill(NaN);
    this.plans = new Float64Array(5 * count);
  }

  /** Returns a uniform sample in [0, 1). */
  private draw(i: number, what: number, month = 0): number {
    return drawKeyed(this.keys[i], what, month) / WORDS;
  }

  /** Returns a range of indexes in random order. */
  private shuffle(from: number, until: number, what: number): Float64Array {
    const packed = new Float64Array(until - from).map(
      (_, i) => this.draw(from + i, what) * WORDS * INDEXES + from + i,
    );
    // eslint-disable-next-line no-restricted-syntax -- Typed arrays sort numerically, and much faster without a comparator.
    return packed.sort().map((one) => one % INDEXES);
  }

  /** The groups that send requests in this month. The others have no accounts yet, or no longer. */
  private get activeSpans(): Span[] {
    const { nowUs, endUs } = this.context;
    return this.spans.filter(({ group }) => group.activeUs(nowUs, endUs) > 0);
  }

  /** Divides a group's requests among its people, and returns one person's part at each level of demand. */
  private shareDemand({ from, until }: Span, requests: number): number[] {
    let appetite = 0;
    for (let i = from; i < until; i++) appetite += this.appetites[this.level[i]];
    return this.appetites.map((one) => (appetite === 0 ? 0 : (requests * one) / appetite));
  }

  /** Calls `visit` with the plan of each person of a group under a tariff. */
  private planSpan(
    span: Span,
    tariff: TariffTerms,
    visit: (i: number, wanted: number, plan: Plan) => void,
  ): void {
    const { context, economy } = this;
    const { group, from, until } = span;
    const { dayUs, growthPpm } = context.settings;
    const activeUs = group.activeUs(context.nowUs, context.endUs);
    const days = activeUs / dayUs;
    const requests = (activeUs / group.meanGapUs) * power(1 + growthPpm / MICROS, context.month / 12);
    const wanted = this.shareDemand(span, requests);
    const lifelines = wanted.map((one) =>
      Math.min(one, days * meanCapped(one / days, tariff.lifelineRequests)),
    );
    const steps = priceSteps(tariff, economy.prepaidTokens, group.tokens);
    const { worthMicros, incomeMicros, spendsPpm } = economy.people;
    const worthPerIncome = incomeMicros === 0 ? 0 : worthMicros / incomeMicros;
    for (let i = from; i < until; i++) {
      const income = this.incomeMicros[i] / MICROS;
      const level = this.level[i];
      const buyer = {
        key: this.keys[i],
        income,
        worth: income * worthPerIncome,
        budget: (income * spendsPpm - tariff.fixedMicros) / MICROS,
        lifeline: lifelines[level],
        others: wanted[level] - lifelines[level],
      };
      this.current.index = i;
      visit(i, wanted[level], planMonth(context, steps, buyer, this.current));
    }
  }

  private priorityOf(i: number): number {
    return this.balanceMicros[i] <= -this.coinMicros ? ARREARS : PAID;
  }

  /** Decides how many requests each person sends in this month, and sets the totals of the groups. */
  plan(tariff: TariffTerms): void {
    const { plans } = this;
    for (const { group } of this.spans) group.sent = [0, 0, 0];
    for (const span of this.activeSpans) {
      const { sent } = span.group;
      this.planSpan(span, tariff, (i, wanted, plan) => {
        plans[5 * i] = wanted;
        plans[5 * i + 1] = plan.lifeline;
        plans[5 * i + 2] = plan.lifelineValue;
        plans[5 * i + 3] = plan.others;
        plans[5 * i + 4] = plan.othersValue;
        if (this.status[i] !== SUBSCRIBED) return;
        sent[LIFELINE] += plan.lifeline;
        sent[this.priorityOf(i)] += plan.others;
      });
      if (sent[PAID] >= 1) checkMeanSize(this.context, span.group, tariff, this.economy.people.worthMicros);
    }
  }

  /** Returns this month's charges and consumer surplus under a tariff, if every request is answered and nobody leaves. */
  forecast(tariff: TariffTerms): { readonly charged: number; readonly surplus: number } {
    let charged = 0;
    let value = 0;
    this.forecastEach(tariff, (billMicros, ownValue) => {
      charged += billMicros / MICROS;
      value += ownValue;
    });
    return { charged, surplus: value - charged };
  }

  /**
   * Calls `visit` with each subscriber's forecast bill and the value of their answers, in the order of `listMembers`.
   * `paidMicros` is the part of the bill that they would pay.
   */
  forecastEach(
    tariff: TariffTerms,
    visit: (billMicros: number, value: number, paidMicros: number) => void,
  ): void {
    for (const span of this.activeSpans)
      this.planSpan(span, tariff, (i, _, plan) => {
        if (this.status[i] !== SUBSCRIBED) return;
        const tokens = Math.round(plan.others * span.group.tokens);
        const { micros } = billTotal(tariff, this.economy.prepaidTokens, tokens);
        visit(micros, plan.lifelineValue + plan.othersValue, this.paymentOf(i, micros));
      });
  }

  listMembers(): Member[] {
    return this.activeSpans.flatMap((span) =>
      this.listSubscribed(span).map((i) => ({
        number: i + 1,
        key: this.keys[i],
        group: span.group.name,
        cohort: this.cohort[i],
      })),
    );
  }

  /** Bills the answered requests, collects payments, and lets people leave or return. */
  settle(tariff: TariffTerms): MonthTotals {
    const totals = new MonthTotals();
    for (const { group, from, until } of this.activeSpans) {
      totals.people += until - from;
      for (let i = from; i < until; i++) this.settleOne(i, group, tariff, totals);
    }
    for (let i = 0; i < this.balanceMicros.length; i++) {
      totals.balanceMicros += this.balanceMicros[i];
      totals.debtMicros += Math.max(0, -this.balanceMicros[i]);
    }
    return totals;
  }

  private settleOne(i: number, group: UserGroup, tariff: TariffTerms, totals: MonthTotals): void {
    const { plans, context } = this;
    const lifelineShare = group.answered[LIFELINE];
    const othersShare = group.answered[this.priorityOf(i)];
    const sent = plans[5 * i + 1] + plans[5 * i + 3];
    const others = plans[5 * i + 3] * othersShare;
    const answered = plans[5 * i + 1] * lifelineShare + others;
    const total = billTotal(tariff, this.economy.prepaidTokens, Math.round(others * group.tokens));
    const bill = total.micros / MICROS;
    const surplus = plans[5 * i + 2] * lifelineShare + plans[5 * i + 4] * othersShare - bill;
    const income = this.incomeMicros[i] / MICROS;
    const isSubscribed = this.status[i] === SUBSCRIBED;
    this.collect(i, isSubscribed ? total.micros : 0, totals);
    const cohort = this.cohorts[this.cohort[i]];
    totals.demand += plans[5 * i];
    cohort.demand += plans[5 * i];
    cohort.personMonths++;
    if (isSubscribed) {
      totals.subscribers++;
      totals.wanted += plans[5 * i];
      totals.sent += sent;
      totals.answered += answered;
      totals.surplus += surplus;
      // Of the shares that `splitBill` books, only this one is needed.
      totals.renewalMicros += shareOf(total.micros - total.roundingMicros, tariff.renewalPpm);
      if (this.priorityOf(i) === ARREARS) totals.inArrears++;
      cohort.subscriberMonths++;
      cohort.charged += bill;
      cohort.income += income;
      cohort.wanted += plans[5 * i];
      cohort.answered += answered;
      cohort.surplus += surplus;
    }
    const usualBill = Number.isNaN(this.usualBill[i]) ? bill : this.usualBill[i];
    this.usualBill[i] = usualBill + (bill - usualBill) * HABITUATION;
    if (this.status[i] === CLOSED) return;
    const failed = sent === 0 ? 0 : Math.max(0, 1 - answered / sent);
    const view = { isSubscribed, income, bill, usualBill, surplus, failed };
    this.current.index = i;
    const chance = context.churn.call(
      churn,
      view,
      this.current,
      this.keys[i],
      context.month,
      expectProbability,
    );
    if (this.lastMonth[i] === context.month) this.status[i] = CLOSED;
    else if (this.draw(i, CHURN, context.month) < chance) this.status[i] = isSubscribed ? LEFT : SUBSCRIBED;
    if (isSubscribed && this.status[i] !== SUBSCRIBED) totals.left++;
    if (!isSubscribed && this.status[i] === SUBSCRIBED) totals.returned++;
  }

  /** As at the message level, a person pays what they owe up to their monthly budget. */
  private paymentOf(i: number, owedMicros: number): number {
    const budgetMicros = Math.floor((this.incomeMicros[i] * this.economy.people.spendsPpm) / MICROS);
    return this.neverPays[i] === 1 ? 0 : Math.min(owedMicros, budgetMicros);
  }

  /** Charges a bill, and collects the person's payment. */
  private collect(i: number, chargedMicros: number, totals: MonthTotals): void {
    const paidMicros = this.paymentOf(i, Math.max(0, chargedMicros - this.balanceMicros[i]));
    this.balanceMicros[i] = closingBalance(this.balanceMicros[i], paidMicros, chargedMicros);
    totals.chargedMicros += chargedMicros;
    totals.paidMicros += paidMicros;
    this.cohorts[this.cohort[i]].paid += paidMicros / MICROS;
  }

  /** Closes every account at the end of the month. */
  closeAll(totals: MonthTotals): void {
    this.status.fill(CLOSED);
    totals.left = totals.subscribers;
    totals.returned = 0;
  }

  private listSubscribed({ from, until }: Span): number[] {
    const found: number[] = [];
    for (let i = from; i < until; i++) if (this.status[i] === SUBSCRIBED) found.push(i);
    return found;
  }

  /** Splits a rebate equally among the subscribers. Returns the amount credited, which is rounded down. */
  rebate(micros: number): number {
    const payees = this.activeSpans.flatMap((span) => this.listSubscribed(span));
    const each = payees.length === 0 ? 0 : Math.floor(micros / payees.length);
    for (const i of payees) {
      this.balanceMicros[i] = closingBalance(this.balanceMicros[i], each, 0);
      this.cohorts[this.cohort[i]].surplus += each / MICROS;
    }
    return each * payees.length;
  }

  countSubscribed(group: UserGroup): number {
    return this.listSubscribed(this.spans.find((span) => span.group === group)!).length;
  }

  /** Starts the sums of the cohorts from 0. */
  resetCohorts(): void {
    this.cohorts = Array.from({ length: cohortIndex(this.groupNames.length, 0, 0) }, () => new Cohort());
    for (const cohort of this.cohort) this.cohorts[cohort].people++;
  }

  report(): ReturnType<typeof reportCohorts> {
    for (const cohort of this.cohorts) cohort.subscribers = 0;
    this.cohort.forEach((cohort, i) => {
      if (this.status[i] === SUBSCRIBED) this.cohorts[cohort].subscribers++;
    });
    return reportCohorts(this.current.cluster, this.groupNames, this.cohorts);
  }

  addTo(digest: Digest): void {
    this.balanceMicros.forEach((balance, i) => digest.integer(balance).word(this.status[i]));
  }
}
