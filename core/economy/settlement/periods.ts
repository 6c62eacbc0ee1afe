/** Decides when a statement is due, and which bridges try to sign it. */
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { liveMembersOf } from '../../membership/members.ts';
import { monthOf, startOfMonth } from '../billing/calendar.ts';
import { isPeered, listConnected, rankBridges } from './parties.ts';
import type { AccountState, SettlementStep } from './state.ts';
import { listUnsettled, periodUntil } from './unsettled.ts';

/** Delay after the end of a month, so that the last entries can reach all bridges. */
const LATE_US = 5 * SECOND_US;
/** A period ends early at this many unsettled entries, somewhat below the capacity of a statement. */
const MAX_UNSETTLED = 50_000;
/** A bridge waits this many of `overdueRounds` for each live bridge that is ranked before it, and for two at most. */
const TURN_ROUNDS = 2;

/** Returns the end of the period to settle next, or null if none is due. */
export function findPeriodEnd({ node, now }: SettlementStep, held: AccountState): number | null {
  const { parameters } = node.config;
  const monthEndUs = startOfMonth(parameters, monthOf(parameters, now.wallUs - LATE_US)) - 1;
  // The wall clock may have been set back.
  const endUs = held.earlyEndWallUs <= now.wallUs ? Math.max(monthEndUs, held.earlyEndWallUs) : monthEndUs;
  const isClosed = endUs <= (held.statements.at(-1)?.wallUs ?? 0);
  return isClosed || !periodUntil(held, endUs).isOpen ? null : endUs;
}

/** Returns the monotonic time at which the next month can be settled. */
export function nextPeriodUs({ node, now }: SettlementStep): number {
  const { parameters } = node.config;
  const nextWallUs = startOfMonth(parameters, monthOf(parameters, now.wallUs - LATE_US) + 1) + LATE_US;
  return now.monoUs + nextWallUs - now.wallUs;
}

/** Runs once in each round. It counts the rounds for which a statement is overdue, and ends a crowded period early. */
export function reviewPeriod(step: SettlementStep, held: AccountState): void {
  if (findPeriodEnd(step, held) !== null) {
    if (isAbleToSign(step, held)) held.overdueRounds++;
    return;
  }
  held.overdueRounds = 0;
  const count = listUnsettled(held).filter(({ signed }) => signed !== null).length;
  if (count > MAX_UNSETTLED) held.earlyEndWallUs = step.now.wallUs - LATE_US;
}

/** Returns false if this bridge's disk or a missing connection prevents a statement. An ended peering has no sessions. */
function isAbleToSign(step: SettlementStep, { account, writing }: AccountState): boolean {
  return writing === 0 && (!isPeered(step, account) || listConnected(step, account).length > 0);
}

/** Returns true if this bridge should offer the statement that is due. Taking turns makes rival statements rare. */
export function isOwnTurn(step: SettlementStep, { account, overdueRounds }: AccountState): boolean {
  const { node } = step;
  const live = liveMembersOf(node, 'bridge');
  const ranked = rankBridges(step, account, account.left).filter(
    (one) => one === node.self || live.includes(one),
  );
  const place = ranked.indexOf(node.self);
  return place >= 0 && overdueRounds >= TURN_ROUNDS * Math.min(place, 2);
}

/** Returns the bridge of `right` for the next attempt. Attempts rotate among the connected ones, if there are any. */
export function chooseCountersigner(step: SettlementStep, held: AccountState): Peer | undefined {
  const ranked = rankBridges(step, held.account, held.account.right);
  const connected = listConnected(step, held.account);
  const choices = connected.length === 0 ? ranked : ranked.filter((bridge) => connected.includes(bridge));
  return choices[held.attempts % choices.length];
}
