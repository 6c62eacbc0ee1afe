import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { derived } from '../../kernel/shape.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID, type Priority } from '../../schema/priority.ts';
import { recordsOf, subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { balanceAfter } from '../billing/bill.ts';
import { dayOf, startOfDay } from '../billing/calendar.ts';
import { minorUnitOf } from '../billing/currencies.ts';
import type { Subscription } from '../ledger/documents.ts';
import { subscriptionAt } from '../ledger/records.ts';
import { findTariff } from '../ledger/tariffs.ts';
import { summariseBills, summariseBillsAsOf } from './charges.ts';
import { countDailyRequests } from './daily-requests.ts';
import type { History } from './history.ts';
import { gatewaysOf, keepersOf, readHistory } from './state.ts';

/** An account's status, as computed by a keeper (a gateway that stores the subscriber's usage records). */
export interface AccountStatus {
  readonly subscription: Subscription | null;
  /** Null on overflow. */
  readonly balanceMicros: number | null;
  /** True if charges are overdue. The subscriber's requests then have lower priority, except for lifeline requests. */
  readonly isInArrears: boolean;
  readonly lifelinesLeft: number;
  readonly nextDayWallUs: number;
}

/** Returns the priority that `rankRequest` would assign, without counting a request (R2-5). Null without a tariff. */
export function priorityAt(node: Node, subscriber: Peer, wallUs: number): Priority | null {
  const tariff = tariffAt(node, wallUs);
  if (tariff === null) return null;
  if (subscriptionOf(node, subscriber, wallUs) === null) return NO_ACCOUNT;
  const account = node.features.usage?.accounts.get(subscriber);
  const used = countDailyRequests(node, subscriber, dayOf(node.config.parameters, wallUs));
  if (used < tariff.lifelineRequests) return LIFELINE;
  return account?.isInArrears === true ? ARREARS : PAID;
}

/** Returns the gateways that store a subscriber's usage records. */
export function findKeepers(node: Node, subscriber: Peer): Peer[] {
  return keepersOf({ node }, gatewaysOf({ node }), subscriber);
}

/** Returns a subscriber's usage records for a reader outside the core. It is valid until the node's next step. */
export function historyOf(node: Node, subscriber: Peer): History {
  return readHistory(node, subscriber, derived<History>(), (history) => history);
}

export function accountStatusOf(node: Node, subscriber: Peer, wallUs: number): AccountStatus {
  const { parameters } = node.config;
  const records = recordsOf(node);
  const history = historyOf(node, subscriber);
  const day = dayOf(parameters, wallUs);
  const used = history.requestsOn(parameters, day);
  // The scheduler's flag is refreshed only by requests, so it may be months old.
  const due = summariseBillsAsOf(history, records, parameters, wallUs - parameters.arrearsNoticeUs);
  const coin = minorUnitOf(records.tariffs.at(-1)?.tariff.currency ?? '');
  const lifelines = findTariff(records.tariffs, wallUs)?.lifelineRequests ?? 0;
  return {
    subscription: subscriptionAt(records, subscriber, wallUs),
    balanceMicros: balanceAfter(
      summariseBills(history, records, parameters, wallUs),
      records,
      subscriber,
      wallUs,
    ),
    isInArrears: (balanceAfter(due, records, subscriber, wallUs) ?? 0) <= -coin,
    lifelinesLeft: Math.max(0, lifelines - used),
    nextDayWallUs: startOfDay(parameters, day + 1),
  };
}
