import { NOTE_SETTLED } from '../../schema/notes.ts';
import { appendEntries, dropFinishedBatches } from './batches.ts';
import { planCopies } from './copies.ts';
import { noteMoney } from './notes.ts';
import { nameOf } from '../ledger/names.ts';
import {
  MAX_BATCH,
  type StatementItem,
  type Statement,
  type StatementTerms,
} from '../ledger/settlement-documents.ts';
import { hashItems, storeRecord, type AccountState, type SettlementStep } from './state.ts';
import {
  CLAIM_STATEMENTS,
  KEPT_STATEMENTS,
  keyOfItem,
  listUnsettled,
  noteStatementsChanged,
} from './unsettled.ts';
import { because } from '../../wording/reason.ts';

/**
 * An account's statements form a hash chain. Bridges that are cut off from each other, or have lost their disks, may sign
 * rival statements. The longer chain wins, and `beats` breaks a tie. The items of a losing statement become entries again.
 */

export function nameOfStatement({ node }: SettlementStep, statement: Statement): string {
  return nameOf(node.pure, 'statement', statement);
}

/**
 * Returns true if a statement wins against a rival with the same number. The later period wins, and then the lower hash.
 * A cluster refuses its former bridge's statement once it has a later one, so the partner must prefer the later one too.
 */
export function beats(step: SettlementStep, statement: Statement, rival: Statement): boolean {
  if (statement.wallUs !== rival.wallUs) return statement.wallUs > rival.wallUs;
  return nameOfStatement(step, statement) < nameOfStatement(step, rival);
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

/** Adopts the next fully signed statement. */
export function adoptStatement(
  step: SettlementStep,
  held: AccountState,
  statement: Statement,
  pages: StatementItem[][],
): void {
  const { account, statements, settled } = held;
  const { number } = statement;
  held.statements = [...statements, statement];
  forgetItems(step, held, number - KEPT_STATEMENTS);
  settled.set(number, pages);
  noteStatementsChanged(held);
  pages.forEach((items, i) => {
    storeRecord(step, account, keyOfPage(number, i), { page: { statement: number, items } });
  });
  held.offer = null;
  held.attempts = 0;
  held.overdueRounds = 0;
  dropFinishedBatches(step, held);
  const { leftMicros, rightMicros, count } = statement;
  noteMoney(step, held, NOTE_SETTLED, leftMicros + rightMicros, because('for-answers', count, number));
  // The statement is announced when this write completes.
  held.writing = storeRecord(step, account, keyOfStatement(number), { statement });
}

/** Rolls back the last statement, because a rival has won. */
export function rollBackLast(step: SettlementStep, held: AccountState): void {
  const { account, statements, settled } = held;
  const { number, wallUs } = statements.at(-1)!;
  const pages = settled.get(number) ?? [];
  held.statements = statements.slice(0, -1);
  held.offer = null;
  settled.delete(number);
  noteStatementsChanged(held);
  // The entries are stored before the statement is deleted, and dated so that the rival's period includes them.
  reopenItems(step, held, pages.flat(), (statements.at(-2)?.wallUs ?? wallUs - 1) + 1);
  deletePages(step, held, number, pages.length);
  storeRecord(step, account, keyOfStatement(number), null);
}

/** Records the items whose entries have been deleted as this bridge's own. The other cluster's bridges do the same. */
function reopenItems(
  step: SettlementStep,
  held: AccountState,
  items: readonly StatementItem[],
  wallUs: number,
): void {
  const signed = new Set(listUnsettled(held).flatMap((one) => (one.signed === null ? [] : [keyOfItem(one)])));
  const entries = items.filter((item) => !signed.has(keyOfItem(item))).map((item) => ({ ...item, wallUs }));
  for (let i = 0; i < entries.length; i += MAX_BATCH) {
    held.growing = '';
    planCopies(step, held, appendEntries(step, held, entries.slice(i, i + MAX_BATCH)));
  }
}

function deletePages(step: SettlementStep, { account }: AccountState, number: number, count: number): void {
  for (let i = 0; i < count; i++) storeRecord(step, account, keyOfPage(number, i), null);
}

function forgetItems(step: SettlementStep, held: AccountState, number: number): void {
  deletePages(step, held, number, held.settled.get(number)?.length ?? 0);
  held.settled.delete(number);
}

/**
 * After a restart, discards incomplete lists of items, or their other entries would be settled twice. A recent statement
 * without its items is dropped too, and fetched again.
 */
export function dropIncomplete(step: SettlementStep, held: AccountState): void {
  const { settled, statements } = held;
  const broken = statements
    .slice(-KEPT_STATEMENTS)
    .filter(({ number, items }) => hashItems(step, settled.get(number) ?? []) !== items)
    .map(({ number }) => number);
  const recent = broken.find((number) => number > statements.length - CLAIM_STATEMENTS);
  if (recent !== undefined) held.statements = statements.slice(0, recent - 1);
  // Delete the pages from disk too, or a restart would mix them with those of the replacement statement.
  for (const number of [...settled.keys()])
    if (number > held.statements.length || broken.includes(number)) forgetItems(step, held, number);
  noteStatementsChanged(held);
}

// Numbers are zero-padded because records are restored in key order.

function keyOfStatement(number: number): string {
  return `statement/${String(number).padStart(6, '0')}`;
}

function keyOfPage(number: number, place: number): string {
  return `items/${String(number).padStart(6, '0')}/${String(place).padStart(3, '0')}`;
}
