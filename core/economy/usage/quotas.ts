import type { Peer } from '../../kernel/peers.ts';
import { flag } from '../../kernel/shape.ts';
import type { AnsweredRequest, Ranking } from '../../requests/node.ts';
import { hasStreamed, type Search } from '../../requests/search-state.ts';
import { refusal } from '../../base/request-outcome.ts';
import { DEADLINE_EXCEEDED, OVERLOADED } from '../../schema/outcomes.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID } from '../../schema/priority.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { dayOf, startOfDay } from '../billing/calendar.ts';
import { recordsOf, subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { balanceAfter } from '../billing/bill.ts';
import { minorUnitOf } from '../billing/currencies.ts';
import { nameOfRequest, nameOfStream } from '../ledger/names.ts';
import { because } from '../../wording/reason.ts';
import { accountOf, findUse, isKeeper, readHistory, usageOf, type Account, type UsageStep } from './state.ts';
import { summariseBillsAsOf } from './charges.ts';
import { countDailyRequests } from './daily-requests.ts';
import { idWithoutExpiry } from './retries.ts';
import { requestsOf } from './totals.ts';

/** Assigns a request's priority, or rejects it (R2-5). Returns null if no tariff is in force. */
export function rankRequest(step: UsageStep, request: AnsweredRequest): Ranking | null {
  const { node, now } = step;
  const { origin, want } = request;
  const tariff = tariffAt(node, now.wallUs);
  if (tariff === null) return null;
  if (subscriptionOf(node, origin, now.wallUs) === null) return rankAnonymous(step);
  if (want.notAfterWallUs > now.wallUs + node.config.parameters.maxDeadlineUs + WALL_SKEW_BOUND_US)
    return { priority: PAID, refused: refusal(DEADLINE_EXCEEDED, because('deadline-too-far'), []) };
  const account = accountOf(usageOf(step), origin);
  const { parameters } = node.config;
  const day = dayOf(parameters, now.wallUs);
  const known = countDailyRequests(node, origin, day);
  // Also count requests in progress, except those that already have a usage record.
  const isOpen = (search: Search): boolean =>
    dayOf(parameters, search.acceptedWallUs) === day && dayCounted(step, search) === null;
  const used = known + (node.gateway?.searcher.searches.of(origin).filter(isOpen).length ?? 0);
  const isAgain = known > 0 && used === tariff.lifelineRequests && dayCounted(step, request) === day;
  if (used < tariff.lifelineRequests || isAgain) return { priority: LIFELINE, refused: null };
  return { priority: isInArrears(step, origin, account) ? ARREARS : PAID, refused: null };
}

/** Returns a request's usage record id. A retry, streamed or not, reuses the id that this gateway already billed. */
export function idOfUse(step: UsageStep, request: AnsweredRequest): string {
  const { pure, self } = step.node;
  const plain =
    request.want.hasNoExpiry === true ? idWithoutExpiry(step, request) : nameOfRequest(pure, request);
  if (request.want.isStreamed !== true) return plain;
  const streamed = nameOfStream(pure, plain, self);
  const isKnown = (id: string): boolean => findUse(step, { subscriber: request.origin, id }) !== undefined;
  return [plain, streamed].find(isKnown) ?? (hasStreamed(request) ? streamed : plain);
}

/** Returns the day on which a request was already counted, or null, so that a retry uses no second lifeline request. */
function dayCounted(step: UsageStep, request: AnsweredRequest): number | null {
  const use = findUse(step, { subscriber: request.origin, id: idOfUse(step, request) });
  return use !== undefined && requestsOf(use) > 0 ? dayOf(step.node.config.parameters, use.wallUs) : null;
}

/** Users without an account share one daily quota per gateway. */
function rankAnonymous(step: UsageStep): Ranking {
  const { parameters } = step.node.config;
  const { strangers } = usageOf(step);
  const day = dayOf(parameters, step.now.wallUs);
  if (day !== strangers.day) Object.assign(strangers, { day, requests: 0 });
  if (strangers.requests >= parameters.strangerRequests) {
    const detail = because('guest-quota');
    const againUs = startOfDay(parameters, day + 1) - step.now.wallUs;
    return { priority: NO_ACCOUNT, refused: refusal(OVERLOADED, detail, [], againUs) };
  }
  strangers.requests++;
  return { priority: NO_ACCOUNT, refused: null };
}

/** How many times a day a subscriber's arrears are recomputed. */
const CHECKS_PER_DAY = 24;

/** Returns true if a subscriber's debt is overdue. The subscriber's keeper gateways compute this; other nodes cache it. */
export function isInArrears(step: UsageStep, subscriber: Peer, account: Account): boolean {
  const { node, now } = step;
  const { parameters } = node.config;
  const dayUs = startOfDay(parameters, 1);
  if (account.records === 0) return account.isInArrears;
  if (now.wallUs < account.judgedWallUs + dayUs / CHECKS_PER_DAY) return account.isInArrears;
  account.judgedWallUs = now.wallUs;
  if (!isKeeper(step, subscriber)) return account.isInArrears;
  const untilWallUs = now.wallUs - parameters.arrearsNoticeUs;
  const records = recordsOf(node);
  const coin = minorUnitOf(records.tariffs.at(-1)?.tariff.currency ?? '');
  account.isInArrears = readHistory(node, subscriber, flag, (history) => {
    const bills = summariseBillsAsOf(history, records, parameters, untilWallUs);
    return (balanceAfter(bills, records, subscriber, now.wallUs) ?? 0) <= -coin;
  });
  return account.isInArrears;
}
