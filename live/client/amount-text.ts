/** Parses and formats amounts of money, which are stored in millionths of a currency unit. */
import { DECIMALS, parseAmount, splitAmount } from '../../formats/amounts.ts';
import { isAmbiguous } from '../../formats/numbers.ts';

/** Reads an amount in the cluster's currency, which the text may omit. Throws RangeError. */
export function readAmount(text: string, currency: string): number {
  const named = splitAmount(text).currency;
  if (named !== '' && named !== currency.toUpperCase())
    throw new RangeError(`${text}: the cluster's currency is ${currency}`);
  return parseAmount(text, currency).micros;
}

/** Formats an amount as `1,234.50 EUR`, with at least two decimals. Adds a zero if the result would be ambiguous. */
export function formatAmount(micros: number, currency: string): string {
  const [whole = '', fraction = ''] = decimalOf(Math.abs(micros)).split('.');
  const isDoubtful = isAmbiguous(`${whole}.${fraction}`);
  const amount = `${micros < 0 ? '-' : ''}${groupDigits(whole)}.${fraction}${isDoubtful ? '0' : ''}`;
  return currency === '' ? amount : `${amount} ${currency}`;
}

export function groupDigits(whole: string): string {
  return whole.replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Formats an amount for programs, without grouping: `-1234.50`. */
export function decimalOf(micros: number): string {
  const digits = String(Math.abs(micros)).padStart(DECIMALS + 1, '0');
  const fraction = digits.slice(-DECIMALS).replace(/0{1,4}$/, '');
  return `${micros < 0 ? '-' : ''}${digits.slice(0, -DECIMALS)}.${fraction}`;
}
