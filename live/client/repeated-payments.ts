/** The rules by which two ledger entries describe the same bank transfer. */
import type { LedgerDocument, LedgerEntry } from '../../core/economy/ledger/documents.ts';
import { DAY_US } from '../../formats/csv/timestamps.ts';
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

/** Returns true if two entries, which were made without knowing of each other, may describe one bank transfer. */
export function mayBeSameTransfer(later: BankEntry, earlier: BankEntry): boolean {
  if (later.micros !== earlier.micros || later.subscriber !== earlier.subscriber) return false;
  if (later.kind !== earlier.kind || !isSameText(payeeOf(later), payeeOf(earlier))) return false;
  // Two imports of one transfer give the same entry.
  if (isImported(later) && isImported(earlier)) return false;
  if (!hasBankDate(later)) return true;
  if (isImported(later) || !hasBankDate(earlier)) return isNear(earlier.wallUs, later.wallUs);
  return Math.abs(later.wallUs - earlier.wallUs) <= MANUAL_BEFORE_US;
}

/** Returns true if the later entry would not have been made, had the ledger had the earlier one. */
export function isSameTransfer(later: BankEntry, earlier: BankEntry): boolean {
  if (!mayBeSameTransfer(later, earlier)) return false;
  if (isImported(later)) return true;
  const hasSameReference = later.reference !== '' && isSameText(later.reference, earlier.reference);
  return hasSameReference && isSameDay(later, earlier);
}

/** An entry without `--on` has the time at which it was typed. */
function hasBankDate(entry: BankLine): boolean {
  return isImported(entry) || entry.wallUs % DAY_US === 0;
}

function payeeOf(entry: BankEntry): string {
  return entry.kind === 'spending' ? entry.payee.toLowerCase() : '';
}
