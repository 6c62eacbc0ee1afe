import { NOTE_SETTLED } from '../../schema/notes.ts';
import { dropBatches, storeRecord } from './crossings.ts';
import { noteMoney } from './notes.ts';
import { nameOf } from '../ledger/names.ts';
import type { StatementItem, Statement, StatementTerms } from '../ledger/settlement-documents.ts';
import { hashItems, PERIODS, type AccountState, type SettlementStep } from './state.ts';
import { because } from '../../wording/reason.ts';

/**
 * An account's statements form a hash chain. A signer that lost its disk may sign a second statement with the same
 * number. The lower hash then wins, so all bridges converge.
 */

export function nameOfStatement({ node }: SettlementStep, statement: Statement): string {
  return nameOf(node.pure, 'statement', statement);
}

/** Returns the hash of the last statement, or '' if there is none. */
export function lastStatementHash(step: SettlementStep, { statements }: AccountState): string {
  const last = statements.at(-1);
  return last === undefined ? '' : nameOfStatement(step, last);
}

export function sumItems(
  items: readonly StatementItem[],
): Pick<StatementTerms, 'leftMicros' | 'rightMicros' | 'count'> {
  const sum = (isOfLeft: boolean): number =>
    items.reduce((total, { isLeft, micros }) => (isLeft === isOfLeft ? total + micros : total), 0);
  return { leftMicros: sum(true), rightMicros: sum(false), count: items.length };
}

/** Returns true if the pages match the statement's count, totals and hash. */
export function matchesItems(step: SettlementStep, statement: Statement, pages: StatementItem[][]): boolean {
  const { leftMicros, rightMicros, count } = sumItems(pages.flat());
  return (
    count === statement.count &&
    leftMicros === statement.leftMicros &&
    rightMicros === statement.rightMicros &&
    hashItems(step, pages) === statement.items
  );
}

/** Adopts a fully signed statement, either as the next one or as a replacement for the last. */
export function adoptStatement(
  step: SettlementStep,
  held: AccountState,
  statement: Statement,
  pages: StatementItem[][],
): void {
  const { account, statements, settled } = held;
  const { number } = statement;
  held.statements = [...statements.slice(0, number - 1), statement];
  forgetItems(step, held, number - PERIODS);
  forgetItems(step, held, number);
  settled.set(number, pages);
  pages.forEach((items, i) => {
    storeRecord(step, account, keyOfPage(number, i), { page: { statement: number, items } });
  });
  held.offer = null;
  dropBatches(step, held);
  const { leftMicros, rightMicros, count } = statement;
  noteMoney(step, held, NOTE_SETTLED, leftMicros + rightMicros, because('for-answers', count, number));
  // The statement is announced when this write completes.
  held.writing = storeRecord(step, account, keyOfStatement(number), { statement });
}

/** Rolls back the last statement, because the chain has continued from a different one. */
export function rollBackLast(step: SettlementStep, held: AccountState): void {
  const { account, statements } = held;
  const number = statements.length;
  held.statements = statements.slice(0, -1);
  forgetItems(step, held, number);
  storeRecord(step, account, keyOfStatement(number), null);
  held.unsettled = null;
}

function forgetItems(step: SettlementStep, { account, settled }: AccountState, number: number): void {
  settled.get(number)?.forEach((_, i) => storeRecord(step, account, keyOfPage(number, i), null));
  settled.delete(number);
}

/** After a restart, drops statements with missing items for refetching, or their entries would be settled twice. */
export function dropIncomplete(step: SettlementStep, held: AccountState): void {
  const { settled, statements } = held;
  const isBroken = ({ number, items }: Statement): boolean =>
    number > statements.length - PERIODS && hashItems(step, settled.get(number) ?? []) !== items;
  const broken = statements.findIndex(isBroken);
  if (broken >= 0) held.statements = statements.slice(0, broken);
  // Delete the pages from disk too, or a restart would mix them with those of the replacement statement.
  for (const number of [...settled.keys()])
    if (number > held.statements.length) forgetItems(step, held, number);
  held.unsettled = null;
}

// Numbers are zero-padded because records are restored in key order.

function keyOfStatement(number: number): string {
  return `statement/${String(number).padStart(6, '0')}`;
}

function keyOfPage(number: number, place: number): string {
  return `items/${String(number).padStart(6, '0')}/${String(place).padStart(3, '0')}`;
}
