import { NOTE_SETTLED } from '../../schema/notes.ts';
import { dropBatches, keep } from './crossings.ts';
import { noteMoney } from './notes.ts';
import { nameOf } from '../ledger/names.ts';
import type { Item, Statement, StatementTerms } from './documents.ts';
import { hashItems, PERIODS, type Held, type SettlementStep } from './state.ts';

/**
 * The statements of an account, each of which names the one before. Signers that have lost their disks may leave two of one number behind: the
 * one with the lower hash counts, so that all bridges come to hold the same.
 */

export function nameOfStatement({ node }: SettlementStep, statement: Statement): string {
  return nameOf(node.pure, 'statement', statement);
}

/** The name of the last statement; '' if there is none. */
export function nameOfLast(step: SettlementStep, { statements }: Held): string {
  const last = statements.at(-1);
  return last === undefined ? '' : nameOfStatement(step, last);
}

export function sumUp(items: readonly Item[]): Pick<StatementTerms, 'leftMicros' | 'rightMicros' | 'count'> {
  const sum = (isOfLeft: boolean): number =>
    items.reduce((total, { isLeft, micros }) => (isLeft === isOfLeft ? total + micros : total), 0);
  return { leftMicros: sum(true), rightMicros: sum(false), count: items.length };
}

/** Whether these are all items of a statement. */
export function isWhole(step: SettlementStep, statement: Statement, pages: Item[][]): boolean {
  const { leftMicros, rightMicros, count } = sumUp(pages.flat());
  return (
    count === statement.count &&
    leftMicros === statement.leftMicros &&
    rightMicros === statement.rightMicros &&
    hashItems(step, pages) === statement.items
  );
}

/** Takes what both sides have signed, as the next statement or in the place of the last. */
export function adopt(step: SettlementStep, held: Held, statement: Statement, pages: Item[][]): void {
  const { account, statements, settled } = held;
  const { number } = statement;
  held.statements = [...statements.slice(0, number - 1), statement];
  forgetItems(step, held, number - PERIODS);
  forgetItems(step, held, number);
  settled.set(number, pages);
  pages.forEach((items, i) => {
    keep(step, account, keyOfPage(number, i), { page: { statement: number, items } });
  });
  held.offer = null;
  dropBatches(step, held);
  const { leftMicros, rightMicros, count } = statement;
  noteMoney(
    step,
    held,
    NOTE_SETTLED,
    leftMicros + rightMicros,
    `for ${count} answers of statement ${number}`,
  );
  // Others are told of it when it is on the disk.
  held.writing = keep(step, account, keyOfStatement(number), { statement });
}

/** Takes back the last statement: both sides have gone on from another. */
export function undoLast(step: SettlementStep, held: Held): void {
  const { account, statements } = held;
  const number = statements.length;
  held.statements = statements.slice(0, -1);
  forgetItems(step, held, number);
  keep(step, account, keyOfStatement(number), null);
  held.unsettled = null;
}

function forgetItems(step: SettlementStep, { account, settled }: Held, number: number): void {
  settled.get(number)?.forEach((_, i) => keep(step, account, keyOfPage(number, i), null));
  settled.delete(number);
}

/** Of the last statements all items have to be there, or they would be settled again. What is not whole is asked of others. */
export function dropBroken(step: SettlementStep, held: Held): void {
  const { settled, statements } = held;
  const isBroken = ({ number, items }: Statement): boolean =>
    number > statements.length - PERIODS && hashItems(step, settled.get(number) ?? []) !== items;
  const broken = statements.findIndex(isBroken);
  if (broken >= 0) held.statements = statements.slice(0, broken);
  // From the disk, too: pages that stayed there would be read back among those of the next statement of that number.
  for (const number of [...settled.keys()])
    if (number > held.statements.length) forgetItems(step, held, number);
  held.unsettled = null;
}

// A disk brings records back in the order of their keys.

function keyOfStatement(number: number): string {
  return `statement/${String(number).padStart(6, '0')}`;
}

function keyOfPage(number: number, place: number): string {
  return `items/${String(number).padStart(6, '0')}/${String(place).padStart(3, '0')}`;
}
