import type { Peer } from '../kernel/peers.ts';
import type { AnsweredRequest, Ranking } from '../requests/node.ts';
import { hasBegun, type Search } from '../requests/search-state.ts';
import { refusal } from '../base/ending.ts';
import { DEADLINE_EXCEEDED, OVERLOADED } from '../schema/outcomes.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID } from '../schema/priority.ts';
import { MAX_DEADLINE_US, WALL_SKEW_BOUND_US, type RequestSpec } from '../schema/request-spec.ts';
import { dayOf, startOfDay } from './calendar.ts';
import { subscriptionOf, tariffAt } from './accounts.ts';
import { balanceOf } from './bill.ts';
import { nameOfRequest, nameOfStream } from './names.ts';
import {
  accountOf,
  findMonth,
  isKeeper,
  recordsOfSubscriber,
  requestsOf,
  usageOf,
  type Account,
  type UsageStep,
} from './usage-state.ts';

/** R2-5: how well a request is protected. Null where no tariff is in force. */
export function rankRequest(step: UsageStep, request: AnsweredRequest): Ranking | null {
  const { node, now } = step;
  const { origin, want } = request;
  const tariff = tariffAt(node, now.wallUs);
  if (tariff === null) return null;
  if (subscriptionOf(node, origin, now.wallUs) === null) return rankStranger(step);
  if (want.notAfterWallUs > now.wallUs + MAX_DEADLINE_US + WALL_SKEW_BOUND_US)
    return { priority: PAID, refused: refusal(DEADLINE_EXCEEDED, 'no request holds for so long', []) };
  const account = accountOf(usageOf(step), origin);
  // Its date is when it stops to hold, as that of its use.
  const dayOfRequest = ({ notAfterWallUs }: RequestSpec): number =>
    dayOf(node.config.parameters, notAfterWallUs);
  const day = dayOfRequest(want);
  const known = account.day === day ? account.requests : 0;
  // Those that are under way are no uses yet, but for those whose answer waits for a disk, or was lost.
  const isOpen = (search: Search): boolean => dayOfRequest(search.want) === day && !hasUse(step, search);
  const used = known + (node.gateway?.searcher.searches.of(origin).filter(isOpen).length ?? 0);
  const isAgain = known > 0 && used === tariff.lifelineRequests && hasUse(step, request);
  if (used < tariff.lifelineRequests || isAgain) return { priority: LIFELINE, refused: null };
  return { priority: isInArrears(step, origin, account) ? ARREARS : PAID, refused: null };
}

/** The id of a request's use. A request that this gateway has billed before keeps its id, whether or not it streams this time. */
export function idOfUse(step: UsageStep, request: AnsweredRequest): string {
  const { pure, self } = step.node;
  const plain = nameOfRequest(pure, request);
  if (request.want.isStreamed !== true) return plain;
  const streamed = nameOfStream(pure, plain, self);
  const month = findMonth(step, { subscriber: request.origin, wallUs: request.want.notAfterWallUs });
  return [plain, streamed].find((id) => month?.has(id) === true) ?? (hasBegun(request) ? streamed : plain);
}

/** Whether the same has been answered before, and counts: who asks again after a crash is not to lose another lifeline. */
function hasUse(step: UsageStep, request: AnsweredRequest): boolean {
  const { origin, want } = request;
  const month = findMonth(step, { subscriber: origin, wallUs: want.notAfterWallUs });
  const use = month?.get(idOfUse(step, request));
  return use !== undefined && requestsOf(use) > 0;
}

/** Who has no account shares so many requests a day of this gateway with all others who have none. */
function rankStranger(step: UsageStep): Ranking {
  const { parameters } = step.node.config;
  const { strangers } = usageOf(step);
  const day = dayOf(parameters, step.now.wallUs);
  if (day !== strangers.day) Object.assign(strangers, { day, requests: 0 });
  if (strangers.requests >= parameters.strangerRequests) {
    const detail = 'who has no account shares some requests a day with others, and they are used up';
    const againUs = startOfDay(parameters, day + 1) - step.now.wallUs;
    return { priority: NO_ACCOUNT, refused: refusal(OVERLOADED, detail, [], againUs) };
  }
  strangers.requests++;
  return { priority: NO_ACCOUNT, refused: null };
}

/** Keepers work out so many times a day who is in arrears. */
const LOOKS_A_DAY = 24;

/** Whether a subscriber owes more than notice allows. Who keeps the account works it out; others go by what a keeper has told. */
export function isInArrears(step: UsageStep, subscriber: Peer, account: Account): boolean {
  const { node, now } = step;
  const { parameters } = node.config;
  const dayUs = startOfDay(parameters, 1);
  if (account.months.size === 0) return account.isInArrears;
  if (now.wallUs < account.judgedWallUs + dayUs / LOOKS_A_DAY) return account.isInArrears;
  account.judgedWallUs = now.wallUs;
  if (!isKeeper(step, subscriber)) return account.isInArrears;
  const untilWallUs = now.wallUs - parameters.arrearsNoticeUs;
  const known = recordsOfSubscriber(node, subscriber, untilWallUs);
  account.isInArrears = (balanceOf(known, parameters, subscriber, untilWallUs, now.wallUs) ?? 0) < 0;
  return account.isInArrears;
}
