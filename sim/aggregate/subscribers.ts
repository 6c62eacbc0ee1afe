import { closingBalance } from '../../core/economy/billing/bill.ts';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { shareOf } from '../../core/economy/ledger/amounts.ts';
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import type { Digest } from '../../core/kernel/digest.ts';
import { expectNumber } from '../extensions/guard.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { sumOf } from '../base/arithmetic.ts';
import { Cohort, cohortIndex, reportCohorts } from './cohorts.ts';
import { MICROS, type RunContext } from './context.ts';
import type { AggregateContext, ChurnBehaviour, SubscriberView } from './definitions.ts';
import { billTotal, checkMeanSize } from './demand.ts';
import { Planner } from './planner.ts';
import { CHURN, Population, type Halves, type Span } from './population.ts';
import type { IncomeRecord } from './records.ts';
import { StartChecks } from './start-checks.ts';
import { ARREARS, LIFELINE, PAID, type UserGroup } from './user-group.ts';

/** The numbers in one person's plan. */
const FIELDS = 6;
/** If a larger share of today's requests fails, enough members leave to move the baseline. */
const NEGLIGIBLE_FAILURES = 0.002;
/** The weight of the latest bill in the usual bill. */
const HABITUATION = 1 / 6;

const SUBSCRIBED = 0;
const LEFT = 1;
/** The account was closed by `people.close` or by insolvency, and is never reopened. */
const CLOSED = 2;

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

/** The last bills of the subscribers who have left since the start, in units of the currency. */
export interface LostBills {
  total: number;
  largest: number;
}

/** A person who subscribes in the current month. */
export interface Member extends Halves {
  readonly number: number;
  /** The key of the person's random streams. */
  readonly key: number;
  readonly group: string;
  readonly cohort: number;
}

/** A member's month under a tariff, if every request is answered. */
export interface MemberForecast {
  /** The requests within the daily lifeline, and beyond it. */
  readonly lifeline: number;
  readonly others: number;
  readonly billMicros: number;
  /** The bill without the member's response to the prices, and the tokens beyond the lifeline that it covers. */
  readonly sameUseMicros: number;
  readonly sameUseTokens: number;
  readonly prepaidTokens: number;
  /** The part of the bill that the member would not pay. */
  readonly unpaidMicros: number;
  /** True if the income in the member's table gives a budget below today's bill. */
  readonly hasLowIncome: boolean;
}

const churn = (behaviour: ChurnBehaviour, view: SubscriberView, context: AggregateContext): number =>
  behaviour.churn(view, context);
const expectProbability = expectNumber(0, 1);

/** The people of one cluster. Every sample is keyed by the person, so variants of a scenario share their random numbers. */
export class Subscribers {
  readonly startChecks: StartChecks;
  readonly lostBills: LostBills = { total: 0, largest: 0 };
  private readonly context: RunContext;
  private readonly people: Population;
  private readonly planner: Planner;
  private cohorts: readonly Cohort[] = [];
  private readonly status: Uint8Array;
  private readonly balanceMicros: Float64Array;
  /** NaN before the first bill, unless today's bill is known. */
  private readonly usualBill: Float64Array;
  /** The current month: wanted requests, the four fields of a Plan, and the tokens of a request, for each person. */
  private readonly plans: Float64Array;
  private readonly coinMicros: number;

  constructor(context: RunContext, cluster: string, economy: ResolvedEconomy, groups: readonly UserGroup[]) {
    this.context = context;
    this.coinMicros = minorUnitOf(economy.currency);
    this.people = new Population(context, cluster, economy.people, groups);
    this.planner = new Planner(context, cluster, economy, this.people);
    const { count, spans } = this.people;
    this.resetCohorts();
    this.status = new Uint8Array(count);
    this.balanceMicros = new Float64Array(count);
    this.usualBill = new Float64Array(count).map(
      (_, i) => (this.planner.habits.at(i)?.billMicros ?? NaN) / MICROS,
    );
    this.plans = new Float64Array(FIELDS * count);
    this.startChecks = new StartChecks(context, this.planner, spans);
    this.startChecks.checkIncomes();
    this.startChecks.checkTariffs(economy);
  }

  get incomes(): IncomeRecord {
    return this.people.incomes;
  }

  /** The groups that send requests in this month. The others have no accounts yet, or no longer. */
  private get activeSpans(): Span[] {
    const { nowUs, endUs } = this.context;
    return this.people.spans.filter(({ group }) => group.activeUs(nowUs, endUs) > 0);
  }

  private priorityOf(i: number): number {
    return this.balanceMicros[i] <= -this.coinMicros ? ARREARS : PAID;
  }

  /** Decides how many requests each person sends in this month, and sets the totals of the groups. */
  plan(tariff: TariffTerms): void {
    const { plans } = this;
    for (const { group } of this.people.spans) group.sent = [0, 0, 0];
    for (const span of this.activeSpans) {
      const { sent } = span.group;
      this.planner.planSpan(span, tariff, (i, { wanted, tokens }, plan) => {
        plans[FIELDS * i] = wanted;
        plans[FIELDS * i + 1] = plan.lifeline;
        plans[FIELDS * i + 2] = plan.lifelineValue;
        plans[FIELDS * i + 3] = plan.others;
        plans[FIELDS * i + 4] = plan.othersValue;
        plans[FIELDS * i + 5] = tokens;
        if (this.status[i] !== SUBSCRIBED) return;
        sent[LIFELINE] += plan.lifeline;
        sent[this.priorityOf(i)] += plan.others;
      });
      if (sent[PAID] >= 1) checkMeanSize(this.context, span.group, tariff, span.worthMicros);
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

  /** Calls `visit` with each subscriber's forecast bill and the value of their answers, in the order of `listMembers`. */
  forecastEach(tariff: TariffTerms, visit: (billMicros: number, value: number) => void): void {
    for (const span of this.activeSpans)
      this.planner.planSpan(span, tariff, (i, wants, plan) => {
        if (this.status[i] !== SUBSCRIBED) return;
        const tokens = Math.round(plan.others * wants.tokens);
        const { micros } = billTotal(tariff, this.planner.prepaidOf(span, i), tokens);
        visit(micros, plan.lifelineValue + plan.othersValue);
      });
  }

  /** Returns a forecast for each of `listMembers`. `today` gives the use from which `sameUseMicros` is computed. */
  forecastMembers(tariff: TariffTerms, today?: readonly MemberForecast[]): MemberForecast[] {
    const forecasts: MemberForecast[] = [];
    for (const span of this.activeSpans)
      this.planner.planSpan(span, tariff, (i, { tokens }, plan) => {
        if (this.status[i] !== SUBSCRIBED) return;
        const prepaidTokens = this.planner.prepaidOf(span, i);
        const { lifeline, others } = plan;
        const billedTokens = Math.round(others * tokens);
        const usual = today?.[forecasts.length];
        const sameUseTokens =
          usual === undefined ? billedTokens : this.countSameUse(i, usual, tariff, lifeline, tokens);
        const billMicros = billTotal(tariff, prepaidTokens, billedTokens).micros;
        forecasts.push({
          lifeline,
          others,
          billMicros,
          sameUseMicros: billTotal(tariff, prepaidTokens, sameUseTokens).micros,
          sameUseTokens,
          prepaidTokens,
          unpaidMicros: billMicros - this.paymentOf(i, span.spendsPpm, billMicros),
          hasLowIncome: this.planner.hasLowIncome(span, i),
        });
      });
    return forecasts;
  }

  /** Returns the tokens that a tariff bills for the `usual` use. Another lifeline moves some requests into the bill, or out of it. */
  private countSameUse(
    i: number,
    usual: MemberForecast,
    { lifelineRequests }: TariffTerms,
    lifeline: number,
    requestTokens: number,
  ): number {
    const habit = this.planner.habits.at(i);
    const tokens =
      habit === undefined
        ? (usual.others + (usual.lifeline - lifeline)) * requestTokens
        : usual.sameUseTokens + (usual.lifeline + usual.others) * habit.addedTokensUnder(lifelineRequests);
    return Math.max(0, Math.round(tokens));
  }

  listMembers(): Member[] {
    return this.activeSpans.flatMap((span) =>
      this.listSubscribed(span).map((i) => ({
        number: i + 1,
        key: this.people.keys[i],
        group: span.group.name,
        cohort: this.people.cohort[i],
        useHalf: this.people.useHalf[i],
        incomeHalf: this.people.incomeHalf[i],
      })),
    );
  }

  /** Bills the answered requests, collects payments, and lets people leave or return. */
  settle(tariff: TariffTerms): MonthTotals {
    const totals = new MonthTotals();
    for (const span of this.activeSpans) {
      totals.people += span.until - span.from;
      for (let i = span.from; i < span.until; i++) this.settleOne(i, span, tariff, totals);
      if (this.context.month === 0 && span.group.keepsToday) this.checkService(span.group);
    }
    for (let i = 0; i < this.balanceMicros.length; i++) {
      totals.balanceMicros += this.balanceMicros[i];
      totals.debtMicros += Math.max(0, -this.balanceMicros[i]);
    }
    return totals;
  }

  /** Today's use consists of answered requests, so nodes that cannot serve it contradict the input. */
  private checkService({ sent, answered }: UserGroup): void {
    const failed = sumOf([LIFELINE, PAID], (priority) => sent[priority] * (1 - answered[priority]));
    const share = failed / (sent[LIFELINE] + sent[PAID]);
    if (share > NEGLIGIBLE_FAILURES)
      this.context.warn(
        'overload',
        `${this.incomes.cluster}, today's service`,
        `${(100 * share).toFixed(1)} % of the requests fail in month 1, which lowers bills and drives members away; if they are answered today, check the nodes and the deadline`,
      );
  }

  private settleOne(i: number, span: Span, tariff: TariffTerms, totals: MonthTotals): void {
    const { plans, context, people, planner } = this;
    const { group } = span;
    const lifelineShare = group.answered[LIFELINE];
    const othersShare = group.answered[this.priorityOf(i)];
    const sent = plans[FIELDS * i + 1] + plans[FIELDS * i + 3];
    const others = plans[FIELDS * i + 3] * othersShare;
    const answered = plans[FIELDS * i + 1] * lifelineShare + others;
    const total = billTotal(tariff, planner.prepaidOf(span, i), Math.round(others * plans[FIELDS * i + 5]));
    const bill = total.micros / MICROS;
    const failed = sent === 0 ? 0 : Math.max(0, 1 - answered / sent);
    const attachment = (planner.habits.at(i)?.attachment ?? 0) * (1 - failed);
    const surplus =
      plans[FIELDS * i + 2] * lifelineShare + plans[FIELDS * i + 4] * othersShare - bill + attachment;
    const income = people.incomeMicros[i] / MICROS;
    const isSubscribed = this.status[i] === SUBSCRIBED;
    this.collect(i, span.spendsPpm, isSubscribed ? total.micros : 0, totals);
    const cohort = this.cohorts[people.cohort[i]];
    totals.demand += plans[FIELDS * i];
    cohort.demand += plans[FIELDS * i];
    cohort.personMonths++;
    if (isSubscribed) {
      totals.subscribers++;
      totals.wanted += plans[FIELDS * i];
      totals.sent += sent;
      totals.answered += answered;
      totals.surplus += surplus;
      // Of the shares that `splitBill` books, only this one is needed.
      totals.renewalMicros += shareOf(total.micros - total.roundingMicros, tariff.renewalPpm);
      if (this.priorityOf(i) === ARREARS) totals.inArrears++;
      cohort.subscriberMonths++;
      cohort.charged += bill;
      cohort.income += income;
      cohort.wanted += plans[FIELDS * i];
      cohort.answered += answered;
      cohort.surplus += surplus;
    }
    const usualBill = Number.isNaN(this.usualBill[i]) ? bill : this.usualBill[i];
    this.usualBill[i] = usualBill + (bill - usualBill) * HABITUATION;
    if (this.status[i] === CLOSED) return;
    const view = { isSubscribed, income, bill, usualBill, surplus, failed };
    planner.current.index = i;
    const chance = group.churn.call(
      churn,
      view,
      planner.current,
      people.keys[i],
      context.month,
      expectProbability,
    );
    if (people.lastMonth[i] === context.month) this.status[i] = CLOSED;
    else if (people.draw(i, CHURN, context.month) < chance) this.status[i] = isSubscribed ? LEFT : SUBSCRIBED;
    if (isSubscribed && this.status[i] !== SUBSCRIBED) {
      totals.left++;
      this.lostBills.total += bill;
      this.lostBills.largest = Math.max(this.lostBills.largest, bill);
    }
    if (!isSubscribed && this.status[i] === SUBSCRIBED) totals.returned++;
  }

  /** As at the message level, a person pays what they owe up to their monthly budget. */
  private paymentOf(i: number, spendsPpm: number, owedMicros: number): number {
    const { people } = this;
    const ofIncomeMicros = Math.floor((people.incomeMicros[i] * spendsPpm) / MICROS);
    const budgetMicros = Math.max(ofIncomeMicros, this.planner.leastBudgetMicros(i));
    return people.neverPays[i] === 1 ? 0 : Math.min(owedMicros, budgetMicros);
  }

  /** Charges a bill, and collects the person's payment. */
  private collect(i: number, spendsPpm: number, chargedMicros: number, totals: MonthTotals): void {
    const paidMicros = this.paymentOf(i, spendsPpm, Math.max(0, chargedMicros - this.balanceMicros[i]));
    this.balanceMicros[i] = closingBalance(this.balanceMicros[i], paidMicros, chargedMicros);
    totals.chargedMicros += chargedMicros;
    totals.paidMicros += paidMicros;
    this.cohorts[this.people.cohort[i]].paid += paidMicros / MICROS;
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
      this.cohorts[this.people.cohort[i]].surplus += each / MICROS;
    }
    return each * payees.length;
  }

  countSubscribed(group: UserGroup): number {
    return this.listSubscribed(this.people.spans.find((span) => span.group === group)!).length;
  }

  /** Starts the sums of the cohorts from 0. */
  resetCohorts(): void {
    this.cohorts = Array.from(
      { length: cohortIndex(this.people.groupNames.length, 0, 0) },
      () => new Cohort(),
    );
    for (const cohort of this.people.cohort) this.cohorts[cohort].people++;
  }

  report(): ReturnType<typeof reportCohorts> {
    for (const cohort of this.cohorts) cohort.subscribers = 0;
    this.people.cohort.forEach((cohort, i) => {
      if (this.status[i] === SUBSCRIBED) this.cohorts[cohort].subscribers++;
    });
    return reportCohorts(this.incomes.cluster, this.people.groupNames, this.cohorts);
  }

  addTo(digest: Digest): void {
    this.balanceMicros.forEach((balance, i) => digest.integer(balance).word(this.status[i]));
  }
}
