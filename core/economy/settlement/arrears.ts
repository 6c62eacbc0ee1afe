/** Overdue debts between clusters, and the limit on service that follows them (R2-9). */
import { NOTE_LIMITED, NOTE_REMINDED } from '../../schema/notes.ts';
import type { Parameters } from '../../schema/parameters.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { because } from '../../wording/reason.ts';
import { endOfMonth } from '../billing/calendar.ts';
import { minorUnitOf } from '../billing/currencies.ts';
import type { Arrears, Statement } from '../ledger/settlement-documents.ts';
import { noteMoney } from './notes.ts';
import { isOwnLeft } from './parties.ts';
import { listPayments, listStanding, sumReceived } from './payments.ts';
import { storeRecord, type AccountState, type SettlementStep } from './state.ts';
import { CLAIM_STATEMENTS, listUnsettled, type UnsettledCrossing } from './unsettled.ts';

/** Number of recent statements whose volume determines the tolerated debt. */
export const RECENT_STATEMENTS = 12;
/** The other cluster is held responsible for a missing statement after this many of `overdueRounds`. */
const STALLING_ROUNDS = 8;

/** An amount owed, and the time from which the debtor could pay it. */
interface Debt {
  readonly endUs: number;
  readonly micros: number;
}

/** Recomputes the other cluster's arrears and whether it is limited to lifeline requests. */
export function updateArrears(step: SettlementStep, held: AccountState): void {
  const wasLimited = held.isLimited;
  held.arrears =
    step.now.monoUs < held.mayLackPaymentsUntilUs
      ? null
      : withFullNotice(step, held, findArrears(step, held));
  held.isLimited = held.arrears !== null && step.now.wallUs >= held.arrears.limitedWallUs;
  if (held.isLimited && !wasLimited)
    noteMoney(step, held, NOTE_LIMITED, held.arrears!.micros, because('overdue'));
}

/**
 * Postpones the limit if the debt fell due while this bridge was down, because the debtor then got no notice and the
 * creditor could record no payment. The start of the notice is stored, so that a restart does not repeat it.
 */
function withFullNotice(step: SettlementStep, held: AccountState, arrears: Arrears | null): Arrears | null {
  if (arrears === null) {
    setNoticed(step, held, null);
    return null;
  }
  const { debtNoticeUs } = step.node.config.parameters;
  const dueWallUs = arrears.limitedWallUs - debtNoticeUs;
  const noticedWallUs = held.noticedWallUs ?? Math.max(dueWallUs, held.openedWallUs);
  setNoticed(step, held, noticedWallUs);
  return { ...arrears, limitedWallUs: Math.max(dueWallUs, noticedWallUs) + debtNoticeUs };
}

/** Counts an earlier notice that another bridge of this cluster has given. */
export function adoptNotice(step: SettlementStep, held: AccountState, { limitedWallUs }: Arrears): void {
  if (held.arrears === null || held.arrears.limitedWallUs <= limitedWallUs) return;
  const noticedWallUs = Math.max(0, limitedWallUs - step.node.config.parameters.debtNoticeUs);
  setNoticed(step, held, Math.min(held.noticedWallUs!, noticedWallUs));
  updateArrears(step, held);
}

function setNoticed(step: SettlementStep, held: AccountState, noticedWallUs: number | null): void {
  if (held.noticedWallUs === noticedWallUs) return;
  held.noticedWallUs = noticedWallUs;
  storeRecord(step, held.account, 'notice', noticedWallUs === null ? null : { noticedWallUs });
}

/** Records the other cluster's notice of this cluster's arrears. Null means that there are none. */
export function onArrearsNotice(step: SettlementStep, held: AccountState, notice: Arrears | null): void {
  if (notice !== null && held.notice === null)
    noteMoney(step, held, NOTE_REMINDED, notice.micros, because('overdue'));
  held.notice = notice;
}

/** Returns the other cluster's arrears, or null. Whatever this cluster owes it counts as a payment. */
function findArrears(step: SettlementStep, held: AccountState): Arrears | null {
  const { node, now } = step;
  const { account, statements, writing } = held;
  const { parameters } = node.config;
  const isLeft = isOwnLeft(node, account);
  const givenOf = ({ leftMicros, rightMicros }: Statement): number => (isLeft ? leftMicros : rightMicros);
  const takenOf = ({ leftMicros, rightMicros }: Statement): number => (isLeft ? rightMicros : leftMicros);
  const owed: Debt[] = [];
  let ownDebt = 0;
  // The debtor may not have a statement that is not yet on this bridge's disk.
  for (const statement of writing > 0 ? statements.slice(0, -1) : statements) {
    const micros = givenOf(statement) - takenOf(statement);
    if (micros > 0) owed.push({ endUs: payableSinceUs(statement, now.wallUs), micros });
    else ownDebt -= micros;
  }
  const given = listUnsettled(held).filter((crossing) => crossing.isLeft === isLeft);
  const served =
    statements.slice(-RECENT_STATEMENTS).reduce((sum, one) => sum + givenOf(one), 0) +
    given.reduce((sum, { signed, unsignedMicros }) => sum + (signed?.micros ?? 0) + unsignedMicros, 0);
  const debts = [
    ...findCredits(parameters, held, isLeft, ownDebt),
    ...owed,
    ...findUnsettledDebts(step, held, given),
  ];
  return arrearsOf(debts, served, account.currency, parameters, now.wallUs);
}

/**
 * Returns the other cluster's credit, as a negative debt: its payments, and what this cluster still owes it. A reversal, or a
 * payment by this cluster, takes credit away. That amount is due when it is entered, so the other cluster gets the full notice.
 */
function findCredits(
  { debtDueUs }: Parameters,
  held: AccountState,
  isLeft: boolean,
  ownDebt: number,
): Debt[] {
  const payments = listPayments(held);
  const credit = sumReceived(payments, isLeft) + Math.max(0, ownDebt - sumReceived(payments, !isLeft));
  const withdrawn = [
    ...payments.filter(({ isToLeft, isReversal }) => isToLeft === isLeft && isReversal),
    ...listStanding(payments).filter(({ isToLeft }) => isToLeft !== isLeft),
  ].map(({ enteredWallUs, micros }) => ({ endUs: enteredWallUs - debtDueUs, micros }));
  const before = withdrawn.reduce((sum, { micros }) => sum + micros, credit);
  return [{ endUs: -Infinity, micros: -before }, ...withdrawn];
}

/** The time to pay runs from the signing. A debtor could postdate that, so a date in the future does not count. */
function payableSinceUs({ wallUs, issuedWallUs }: Statement, nowWallUs: number): number {
  const isPlausible = issuedWallUs !== null && issuedWallUs <= nowWallUs + WALL_SKEW_BOUND_US;
  return isPlausible ? Math.max(wallUs, issuedWallUs) : wallUs;
}

/**
 * Returns the parts of the unsettled service that count towards arrears. Without them, a cluster that signs nothing would be
 * served for free. They are the claims that it has not signed for a closed period, the entries that it keeps out of the
 * statements, and everything while it signs no statement.
 */
function findUnsettledDebts(
  { node, now }: SettlementStep,
  held: AccountState,
  given: readonly UnsettledCrossing[],
): Debt[] {
  const { statements, overdueRounds } = held;
  const endOf = (back: number): number => statements.at(-back)?.wallUs ?? -1;
  const isOmitted = ({ signed, wallUs }: UnsettledCrossing): boolean => signed !== null && wallUs <= endOf(2);
  held.omittedSinceWallUs = given.some(isOmitted) ? (held.omittedSinceWallUs ?? now.wallUs) : null;
  // Entries that have only just arrived, e.g. from a bridge that was down, get one more statement.
  const isWithholding = (statements.at(-1)?.issuedWallUs ?? 0) > (held.omittedSinceWallUs ?? Infinity);
  return given.flatMap((crossing) => {
    const { wallUs, signed, unsignedMicros } = crossing;
    if (wallUs < endOf(CLAIM_STATEMENTS)) return [];
    const endUs = endOfMonth(node.config.parameters, wallUs);
    if (overdueRounds >= STALLING_ROUNDS || (isWithholding && isOmitted(crossing)))
      return [{ endUs, micros: (signed?.micros ?? 0) + unsignedMicros }];
    return wallUs <= endOf(1) ? [{ endUs, micros: unsignedMicros }] : [];
  });
}

/** Returns the arrears among dated debts, or null. `served` is the price of the recent service. It sorts `owed`. */
export function arrearsOf(
  owed: Debt[],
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
  if (sinceUs === null) return null;
  return {
    micros: Math.min(micros, Number.MAX_SAFE_INTEGER),
    limitedWallUs: sinceUs + debtDueUs + debtNoticeUs,
  };
}
