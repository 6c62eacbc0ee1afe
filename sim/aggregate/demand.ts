/** One subscriber's requests in a month, as the expected result of deciding request by request. */
import { addTokens, createMeter, totalOf, type BillTotal } from '../../core/economy/billing/meter.ts';
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import { MICROS, type RunContext } from './context.ts';
import type { AggregateContext, PriceResponse, PriceView, ShareView, UseBehaviour } from './definitions.ts';
import type { Hook, Subject } from './hook.ts';
import type { UserGroup } from './user-group.ts';
import { expectNumber } from '../extensions/guard.ts';

/** Returns the bill for a month's tokens beyond the lifeline. */
export function billTotal(tariff: TariffTerms, prepaidTokens: number, tokens: number): BillTotal {
  const meter = createMeter();
  addTokens(meter, tariff, prepaidTokens, tokens);
  return totalOf(meter, tariff.fixedMicros);
}

/** A range of a month's requests that have the same price. */
export interface PriceStep {
  readonly requests: number;
  /** The price per request, in units of the currency. */
  readonly price: number;
}

/** Converts the prepaid tokens and the blocks of a tariff to steps, for requests of `tokens` tokens. */
export function priceSteps({ blocks }: TariffTerms, prepaidTokens: number, tokens: number): PriceStep[] {
  const metered = blocks.map(({ upToTokens, microsPerThousand }, i) => ({
    requests: i === blocks.length - 1 ? Infinity : (upToTokens - (blocks[i - 1]?.upToTokens ?? 0)) / tokens,
    price: (microsPerThousand * tokens) / 1_000 / MICROS,
  }));
  return prepaidTokens === 0 ? metered : [{ requests: prepaidTokens / tokens, price: 0 }, ...metered];
}

/** The relative error of the metered charges at which a run warns. */
const MAX_SIZE_ERROR = 0.1;

/** Warns if a price would deter long requests much more than short ones. The error is a first-order estimate. */
export function checkMeanSize(
  context: RunContext,
  group: UserGroup,
  tariff: TariffTerms,
  worthMicros: number,
): void {
  const microsPerToken = Math.max(...tariff.blocks.map((one) => one.microsPerThousand)) / 1_000;
  if ((microsPerToken * group.tokenVariance) / group.tokens <= MAX_SIZE_ERROR * worthMicros) return;
  context.warn(
    'mean-size',
    'economy.people.worth',
    'people decide as if all requests had the mean size; at these prices they would skip more of the long ones, so usage charges may be over 10 % too high',
  );
}

export interface Buyer {
  readonly key: number;
  readonly income: number;
  readonly worth: number;
  /** The most that the subscriber spends on requests, after the fixed charge. */
  readonly budget: number;
}

/** The requests that a subscriber would send in a month if all were free. */
export interface Wants {
  readonly wanted: number;
  /** The parts within the daily lifeline, and beyond it. */
  readonly lifeline: number;
  readonly others: number;
  /** The tokens of one request beyond the lifeline. */
  readonly tokens: number;
}

/** The requests that a subscriber sends, and their total value, within the lifeline and beyond it. */
export interface Plan {
  readonly lifeline: number;
  readonly lifelineValue: number;
  readonly others: number;
  readonly othersValue: number;
}

const use = (behaviour: UseBehaviour, view: PriceView, context: AggregateContext): PriceResponse =>
  behaviour.use(view, context);

const priceFor = (behaviour: UseBehaviour, view: ShareView, context: AggregateContext): number =>
  behaviour.priceFor!(view, context);
const expectPrice = expectNumber(0, Number.MAX_VALUE);

function expectResponse(result: unknown): string | null {
  const { share, value } = (result ?? {}) as Partial<PriceResponse>;
  const isValid = typeof share === 'number' && share >= 0 && share <= 1 && Number.isFinite(value);
  return isValid ? null : '{ share, value }, with a share from 0 to 1 and a finite value';
}

export function respondTo(
  { month }: RunContext,
  behaviour: Hook<'useBehaviours'>,
  view: PriceView,
  key: number,
  subject: Subject,
): PriceResponse {
  return behaviour.call(use, view, subject, key, month, expectResponse);
}

/** Returns true if a behaviour's subscribers plan the month as a whole. */
export function plansAhead({ definition }: Hook<'useBehaviours'>): boolean {
  return definition.priceFor !== undefined;
}

/**
 * Unless the subscriber plans ahead, they send the demand curve's share of the wanted requests at each step, until the
 * step or the budget ends.
 */
export function planMonth(
  context: RunContext,
  behaviour: Hook<'useBehaviours'>,
  steps: readonly PriceStep[],
  buyer: Buyer,
  wants: Wants,
  subject: Subject,
): Plan {
  const { key, income, worth } = buyer;
  const free = respondTo(context, behaviour, { price: 0, worth, income }, key, subject);
  const lifeline = wants.lifeline * free.share;
  const lifelineValue = lifeline * free.value;
  if (plansAhead(behaviour))
    return { lifeline, lifelineValue, ...planAhead(context, behaviour, steps, buyer, wants.others, subject) };
  let wanted = wants.others;
  let { budget } = buyer;
  let others = 0;
  let othersValue = 0;
  for (let i = 0; i < steps.length && wanted > 0; i++) {
    const { requests, price } = steps[i];
    const { share, value } =
      price === 0 ? free : respondTo(context, behaviour, { price, worth, income }, key, subject);
    const sent = Math.min(wanted * share, requests, price === 0 ? Infinity : Math.max(0, budget) / price);
    others += sent;
    othersValue += sent * value;
    if (sent < requests) break;
    wanted -= sent / share;
    budget -= sent * price;
  }
  return { lifeline, lifelineValue, others, othersValue };
}

/**
 * Chooses the number of requests that gives the highest surplus within the budget. A higher price removes choices and
 * lowers the surplus of the others, so it never raises the best one.
 */
export function planAhead(
  context: RunContext,
  behaviour: Hook<'useBehaviours'>,
  steps: readonly PriceStep[],
  { key, income, worth, budget }: Buyer,
  wanted: number,
  subject: Subject,
): Pick<Plan, 'others' | 'othersValue'> {
  const respond = (price: number): PriceResponse =>
    respondTo(context, behaviour, { price, worth, income }, key, subject);
  const valueOfBest = (share: number): number =>
    respond(behaviour.call(priceFor, { share, worth, income }, subject, key, context.month, expectPrice))
      .value;
  let best = { others: 0, othersValue: 0 };
  let bestSurplus = 0;
  // The requests of the earlier steps, and their cost.
  let earlier = 0;
  let cost = 0;
  for (const { requests, price } of steps) {
    if (earlier >= wanted) break;
    const affordable = price === 0 ? Infinity : Math.max(0, budget - cost) / price;
    const { share, value } = respond(price);
    const others = Math.min(wanted * share, earlier + Math.min(requests, affordable));
    if (others > earlier) {
      const othersValue = others * (others < wanted * share ? valueOfBest(others / wanted) : value);
      const surplus = othersValue - cost - (others - earlier) * price;
      if (surplus >= bestSurplus) {
        best = { others, othersValue };
        bestSurplus = surplus;
      }
    }
    if (affordable < requests) break;
    earlier += requests;
    cost += requests * price;
  }
  return best;
}
