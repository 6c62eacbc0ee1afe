import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID, type Priority } from '../../schema/priority.ts';
import { subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { balanceOf } from '../billing/bill.ts';
import { dayOf, startOfDay } from '../billing/calendar.ts';
import type { Subscription } from '../ledger/documents.ts';
import { subscriptionAt } from '../ledger/records.ts';
import { findTariff } from '../billing/tariffs.ts';
import { gatewaysOf, keepersOf, recordsOfSubscriber, requestsOf, type Usage } from './state.ts';

/** What a keeper can say of an account: it has all that it takes. */
export interface Standing {
  readonly subscription: Subscription | null;
  /** Null: a sum is beyond what can be counted exactly. */
  readonly balanceMicros: number | null;
  /** Others go first, but for lifelines, until what was charged before notice is paid. */
  readonly isInArrears: boolean;
  readonly lifelinesLeft: number;
  /** When the next day begins, with new ones. */
  readonly nextDayWallUs: number;
}

/** How well what somebody asks now is protected (R2-5): as `rankRequest` finds, which counts it as well. Null: nobody pays here. */
export function priorityAt(node: Node, subscriber: Peer, wallUs: number): Priority | null {
  const tariff = tariffAt(node, wallUs);
  if (tariff === null) return null;
  if (subscriptionOf(node, subscriber, wallUs) === null) return NO_ACCOUNT;
  const account = (node.features['usage'] as Usage | null)?.accounts.get(subscriber);
  const isToday = account?.day === dayOf(node.config.parameters, wallUs);
  if (!isToday || account.requests < tariff.lifelineRequests) return LIFELINE;
  return account.isInArrears ? ARREARS : PAID;
}

/** Who keeps an account. */
export function findKeepers(node: Node, subscriber: Peer): Peer[] {
  return keepersOf({ node }, gatewaysOf({ node }), subscriber);
}

export function standingOf(node: Node, subscriber: Peer, wallUs: number): Standing {
  const { parameters } = node.config;
  const records = recordsOfSubscriber(node, subscriber);
  const day = dayOf(parameters, wallUs);
  const today = records.uses.get(subscriber)!.filter((use) => dayOf(parameters, use.wallUs) === day);
  const used = today.reduce((sum, use) => sum + requestsOf(use), 0);
  const usage = node.features['usage'] as Usage | null;
  const lifelines = findTariff(records.tariffs, wallUs)?.lifelineRequests ?? 0;
  return {
    subscription: subscriptionAt(records, subscriber, wallUs),
    balanceMicros: balanceOf(records, parameters, subscriber, wallUs),
    isInArrears: usage?.accounts.get(subscriber)?.isInArrears === true,
    lifelinesLeft: Math.max(0, lifelines - used),
    nextDayWallUs: startOfDay(parameters, day + 1),
  };
}
