/**
 * Counts a subscriber's requests of one day, for the lifeline allowance (R2-5). The count is derived from the usage records
 * each time. A running counter would drift, because records leave a node and return to it when the keepers change.
 */
import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { integer } from '../../kernel/shape.ts';
import { dayOf } from '../billing/calendar.ts';
import type { UsageRecord } from '../ledger/documents.ts';
import { accountOf, isKeeper, readHistory, usageOf, type KeeperReport, type UsageStep } from './state.ts';
import { requestsOf } from './totals.ts';

/** This node's records and a keeper's report overlap, so the result is the larger of the two counts, not their sum. */
export function countDailyRequests(node: Node, subscriber: Peer, day: number): number {
  const report = node.features.usage?.accounts.get(subscriber)?.report;
  const reported = report?.day === day ? countFromReport(node, subscriber, report) : 0;
  return Math.max(reported, countHeldRequests(node, subscriber, day));
}

/** Counts the requests whose records are at this node. */
export function countHeldRequests(node: Node, subscriber: Peer, day: number): number {
  return readHistory(node, subscriber, integer, (history) => history.requestsOn(node.config.parameters, day));
}

/**
 * Adds to a keeper's count the new records that had not left this node when the count arrived. The keeper may have got
 * any other record without acknowledging it, even through another node. Those are left to its next report, because
 * counting one twice would deny a lifeline request.
 */
function countFromReport(node: Node, subscriber: Peer, { day, requests, receivedUs }: KeeperReport): number {
  const { fresh, pending } = node.features.usage!;
  const countOf = (use: UsageRecord): number =>
    use.subscriber === subscriber && dayOf(node.config.parameters, use.wallUs) === day ? requestsOf(use) : 0;
  let count = requests;
  for (const { use, isResent, sentUs } of fresh.values())
    if (!isResent && sentUs > receivedUs) count += countOf(use);
  for (const { use, isNew } of pending.values()) if (isNew && !fresh.has(use.id)) count += countOf(use);
  return count;
}

/** Stores a keeper's count for today, unless another keeper has reported more: a new keeper lacks the earlier records. */
export function noteKeeperReport(step: UsageStep, subscriber: Peer, report: KeeperReport): void {
  const { node, now } = step;
  if (report.day !== dayOf(node.config.parameters, now.wallUs)) return;
  const account = accountOf(usageOf(step), subscriber);
  const known = account.report?.day === report.day ? account.report : null;
  // A keeper needs reports only on the day on which it takes over the account.
  const isBetter =
    known === null
      ? !isKeeper(step, subscriber)
      : known.keeper === report.keeper ||
        countFromReport(node, subscriber, report) >= countFromReport(node, subscriber, known);
  if (isBetter) account.report = report;
}
