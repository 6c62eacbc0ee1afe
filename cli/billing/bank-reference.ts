/** Date and reference of money that came in or went out, as an operator types them. */
import { HOUR_US } from '../../core/kernel/time.ts';
import { readDate } from '../../live/client/times.ts';
import { Misused } from '../terminal/usage.ts';

export interface BankOptions {
  readonly reference?: string;
  readonly on?: string;
}

export interface BankLine {
  readonly wallUs: number;
  readonly reference: string;
}

/** Of a reference or a payee (core/economy/ledger/documents.ts): a node drops a message with more. */
const MAX_TEXT_BYTES = 128;
const DAY_US = 24 * HOUR_US;

/** Throws Misused. */
export function readBankLine({ on, reference = '' }: BankOptions, nowUs: number): BankLine {
  checkLength('--reference', reference);
  const wallUs = on === undefined ? nowUs : readDate(on, nowUs);
  // Books leave out what lies ahead. East of Greenwich, today may be tomorrow in UTC.
  if (wallUs > nowUs + DAY_US) throw new Misused(`--on ${on}: that day is yet to come`);
  return { wallUs, reference };
}

/** In UTC. */
export function isSameDay(one: BankLine, other: BankLine): boolean {
  return Math.floor(one.wallUs / DAY_US) === Math.floor(other.wallUs / DAY_US);
}

export function checkLength(option: string, text: string): void {
  const bytes = Buffer.byteLength(text);
  if (bytes > MAX_TEXT_BYTES)
    throw new Misused(`${option}: ${MAX_TEXT_BYTES} bytes at most, and it has ${bytes}`);
}
