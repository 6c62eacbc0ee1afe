import type { Now } from '../../kernel/time.ts';
import type { Parameters } from '../../schema/parameters.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { endOfMonth } from '../billing/calendar.ts';
import { minorUnitOf } from '../billing/currencies.ts';
import type { Arrears, Remittance, Statement } from '../ledger/settlement-documents.ts';
import { unsettledOf, type AccountState } from './state.ts';

/** Number of recent statements whose volume determines the tolerated debt. */
export const RECENT_STATEMENTS = 12;

/** Returns the amount that `right` owes `left` under a statement. It is negative if `left` owes `right`. */
export function debtOf({ leftMicros, rightMicros }: Statement): number {
  return leftMicros - rightMicros;
}

/** Returns the unpaid part of a statement's debt, with the same sign as `debtOf`. */
function unpaidOf(statement: Statement, remittance: Remittance | undefined): number {
  const debt = debtOf(statement);
  return debt - Math.sign(debt) * (remittance?.micros ?? 0);
}

/**
 * Returns the end of the last period in which an entry may be billed without a dispute. Because of network delay and
 * clock skew, the other cluster may date an answer from the end of a month in the next one. The margin is at most a
 * tenth of a shortened month, so that most disputed entries still fall due before they expire.
 */
function latestPeriodEndUs(parameters: Parameters, wallUs: number): number {
  const { billingMonthUs } = parameters;
  const mostUs = billingMonthUs === 0 ? Infinity : Math.floor(billingMonthUs / 10);
  return endOfMonth(parameters, wallUs + Math.min(WALL_SKEW_BOUND_US, mostUs));
}

/**
 * Returns the other cluster's arrears, or null. Service that the other cluster has not acknowledged also counts,
 * because otherwise a cluster that signs no statements would be served for free indefinitely. It falls due only while
 * the clusters are in contact, because they cannot sign a statement while their peering waits for an upgrade (R5.2-6).
 */
export function findArrears(
  held: AccountState,
  own: string,
  parameters: Parameters,
  { wallUs }: Now,
): Arrears | null {
  const { account, statements, remittances } = held;
  const isLeft = own === account.left;
  /** Amounts owed, each dated at the end of its billing period. */
  const owed: { readonly endUs: number; readonly micros: number }[] = [];
  let served = 0;
  for (const statement of statements) {
    const { number, leftMicros, rightMicros } = statement;
    if (number > statements.length - RECENT_STATEMENTS) served += isLeft ? leftMicros : rightMicros;
    const unpaid = unpaidOf(statement, remittances.get(number));
    if (unpaid !== 0) owed.push({ endUs: statement.wallUs, micros: isLeft ? unpaid : -unpaid });
  }
  for (const entry of unsettledOf(held).entries.values()) {
    if (entry.isLeft !== isLeft) continue;
    served += entry.micros;
    const endUs = latestPeriodEndUs(parameters, entry.wallUs);
    if (endUs + parameters.debtDueUs <= held.contactWallUs) owed.push({ endUs, micros: entry.micros });
  }
  return arrearsOf(owed, served, account.currency, parameters, wallUs);
}

/** Returns the arrears among dated debts, or null. `served` is the price of the recent service. It sorts `owed`. */
export function arrearsOf(
  owed: { readonly endUs: number; readonly micros: number }[],
  served: number,
  currency: string,
  { debtDueUs, debtNoticeUs, debtToleratedPpm }: Parameters,
  wallUs: number,
): Arrears | null {
  const tolerated = Math.max((served * debtToleratedPpm) / 1_000_000, minorUnitOf(currency) - 1);
  let micros = 0;
  let sinceUs: number | null = null;
  for (const one of owed.sort((left, right) => left.endUs - right.endUs)) {
    if (one.endUs > wallUs - debtDueUs) break;
    micros += one.micros;
    sinceUs = micros > tolerated ? (sinceUs ?? one.endUs) : null;
  }
  return sinceUs === null ? null : { micros, limitedWallUs: sinceUs + debtDueUs + debtNoticeUs };
}
