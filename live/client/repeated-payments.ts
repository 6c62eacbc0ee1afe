/** The rules by which two ledger entries describe the same bank transfer. */
import type { LedgerDocument, LedgerEntry } from '../../core/economy/ledger/documents.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { DAY_US } from '../../formats/csv/timestamps.ts';
import { formatAmount } from './amount-text.ts';
import { isSameText } from './name-matching.ts';

export const IMPORT_REFERENCE = 'bank import';
/** A manual entry is dated when it is typed, which may be weeks after the bank's date. */
const MANUAL_BEFORE_US = 7 * DAY_US;
export const MANUAL_AFTER_US = 45 * DAY_US;

export interface BankLine {
  readonly wallUs: number;
  readonly reference: string;
}

export type BankEntry = LedgerEntry<'payment'> | LedgerEntry<'spending'>;

export function isBankEntry(document: LedgerDocument): document is BankEntry {
  return document.kind === 'payment' || document.kind === 'spending';
}

export function isImported({ reference }: BankLine): boolean {
  return new RegExp(`^${IMPORT_REFERENCE} \\d+$`).test(reference);
}

/** Returns true if a manual entry of the same account and amount may be the payment that the bank dated `bankUs`. */
export function isNear(manualUs: number, bankUs: number): boolean {
  return manualUs >= bankUs - MANUAL_BEFORE_US && manualUs <= bankUs + MANUAL_AFTER_US;
}

/** Compares dates in UTC. */
export function isSameDay(one: BankLine, other: BankLine): boolean {
  return Math.floor(one.wallUs / DAY_US) === Math.floor(other.wallUs / DAY_US);
}

/** Returns true if two entries, which were made without knowing of each other, probably describe one bank transfer. */
export function isRepeatOf(later: BankEntry, earlier: BankEntry): boolean {
  if (later.micros !== earlier.micros || later.subscriber !== earlier.subscriber) return false;
  if (later.kind !== earlier.kind || !isSameText(payeeOf(later), payeeOf(earlier))) return false;
  if (isImported(later)) return !isImported(earlier) && isNear(earlier.wallUs, later.wallUs);
  if (isSameDay(later, earlier)) return true;
  // An entry without `--on` has the time at which it was typed.
  if (later.wallUs % DAY_US === 0) return false;
  return isImported(earlier)
    ? isNear(later.wallUs, earlier.wallUs)
    : isSameText(later.reference, earlier.reference);
}

function payeeOf(entry: BankEntry): string {
  return entry.kind === 'spending' ? entry.payee.toLowerCase() : '';
}

/** Describes an entry well enough to enter it again. */
export function describeBankEntry(ids: Ids, entry: BankEntry): string {
  const { kind, micros, subscriber, wallUs, reference } = entry;
  const party =
    subscriber === null ? `"${(entry as LedgerEntry<'spending'>).payee}"` : ids.idOf(subscriber).slice(0, 8);
  const day = new Date(wallUs / 1_000).toISOString().slice(0, 10);
  const what = `${kind === 'payment' ? kind : 'expense'} of ${formatAmount(micros, '')} for ${party} on ${day}`;
  return reference === '' ? what : `${what}, with the reference "${reference}"`;
}
