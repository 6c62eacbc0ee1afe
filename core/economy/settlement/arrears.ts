import type { Now } from '../../kernel/time.ts';
import type { Parameters } from '../../schema/parameters.ts';
import { endOfMonth } from '../billing/calendar.ts';
import { smallestCoinOf } from '../billing/currencies.ts';
import type { Arrears, Remittance, Statement } from './documents.ts';
import { unsettledOf, type Held } from './state.ts';

/** Whether a cluster still serves another that does not pay (R2-9). */

/** The service of so many periods says how much trust there is. */
const MEMORY = 12;

/** What `right` owes `left` by a statement; less than 0: the other way round. */
export function debtOf({ leftMicros, rightMicros }: Statement): number {
  return leftMicros - rightMicros;
}

/** What is left of that. */
function unpaidOf(statement: Statement, remittance: Remittance | undefined): number {
  const debt = debtOf(statement);
  return debt - Math.sign(debt) * (remittance?.micros ?? 0);
}

/**
 * What the other side is in arrears with, or null. What it denies to have been given is no debt, and counts all the same: whoever signs
 * nothing would be served for ever.
 */
export function findArrears(
  held: Held,
  own: string,
  parameters: Parameters,
  { wallUs }: Now,
): Arrears | null {
  const { account, statements, remittances } = held;
  const { debtDueUs, debtNoticeUs, debtToleratedPpm } = parameters;
  const isLeft = own === account.left;
  /** By the end of the period that it is for. */
  const owed: { readonly endUs: number; readonly micros: number }[] = [];
  let served = 0;
  for (const statement of statements) {
    const { number, leftMicros, rightMicros } = statement;
    if (number > statements.length - MEMORY) served += isLeft ? leftMicros : rightMicros;
    const unpaid = unpaidOf(statement, remittances.get(number));
    if (unpaid !== 0) owed.push({ endUs: statement.wallUs, micros: isLeft ? unpaid : -unpaid });
  }
  for (const entry of unsettledOf(held).entries.values()) {
    if (entry.isLeft !== isLeft) continue;
    served += entry.micros;
    owed.push({ endUs: endOfMonth(parameters, entry.wallUs), micros: entry.micros });
  }
  const tolerated = Math.max((served * debtToleratedPpm) / 1_000_000, smallestCoinOf(account.currency) - 1);
  let micros = 0;
  let sinceUs: number | null = null;
  for (const one of owed.sort((left, right) => left.endUs - right.endUs)) {
    if (one.endUs > wallUs - debtDueUs) break;
    micros += one.micros;
    sinceUs = micros > tolerated ? (sinceUs ?? one.endUs) : null;
  }
  return sinceUs === null ? null : { micros, limitedWallUs: sinceUs + debtDueUs + debtNoticeUs };
}
