/** The rules by which a manual and an imported entry describe the same bank transfer. */
import { DAY_US } from '../../formats/csv/timestamps.ts';

export const IMPORT_REFERENCE = 'bank import';
/** A manual entry is dated when it is typed, which may be weeks after the bank's date. */
const MANUAL_BEFORE_US = 7 * DAY_US;
export const MANUAL_AFTER_US = 45 * DAY_US;

export interface BankLine {
  readonly wallUs: number;
  readonly reference: string;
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
