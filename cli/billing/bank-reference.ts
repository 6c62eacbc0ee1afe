/** Reads the date and bank reference of a payment from the command line. */
import { HOUR_US } from '../../core/kernel/time.ts';
import type { BankLine } from '../../live/client/repeated-payments.ts';
import { readDate } from '../../live/client/times.ts';
import { UsageError } from '../terminal/usage.ts';

export interface BankOptions {
  readonly reference?: string;
  readonly on?: string;
}

/** Size limit of a reference or payee. Nodes drop messages that exceed it. */
const MAX_TEXT_BYTES = 128;
const DAY_US = 24 * HOUR_US;

export function readBankLine({ on, reference = '' }: BankOptions, nowUs: number): BankLine {
  checkLength('--reference', reference);
  const wallUs = on === undefined ? nowUs : readDate(on, nowUs);
  // The books omit future entries. One day of slack allows for time zones ahead of UTC.
  if (wallUs > nowUs + DAY_US) throw new UsageError(`--on ${on}: the date is in the future`);
  return { wallUs, reference };
}

export function checkLength(option: string, text: string): void {
  const bytes = Buffer.byteLength(text);
  if (bytes > MAX_TEXT_BYTES)
    throw new UsageError(`${option}: the limit is ${MAX_TEXT_BYTES} bytes, but the text has ${bytes}`);
}
