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

/** Returns true if the command that entered `later` would have named `earlier` as a repeat, had the ledger had it. */
export function isRepeatOf(later: BankEntry, earlier: BankEntry): boolean {
  if (later.micros !== earlier.micros || later.subscriber !== earlier.subscriber) return false;
  if (later.kind !== earlier.kind || !isSameText(payeeOf(later), payeeOf(earlier))) return false;
  if (isImported(later)) return !isImported(earlier) && isNear(earlier.wallUs, later.wallUs);
  // An entry without `--on` has the time at which it was typed.
  const isDated = later.wallUs % DAY_US === 0;
  if (isImported(earlier)) return !isDated && isNear(later.wallUs, earlier.wallUs);
  return isSameText(later.reference, earlier.reference) && (!isDated || isSameDay(later, earlier));
}

function payeeOf(entry: BankEntry): string {
  return entry.kind === 'spending' ? entry.payee : '';
}
