/** Amounts of money as people type and read them, in millionths. */
import { DECIMALS, parseAmount, splitAmount } from '../../sim/scenario/amounts.ts';
import { isAmbiguous } from '../../sim/scenario/numbers.ts';

/** Reads an amount in the cluster's currency, which the text may omit. Throws RangeError. */
export function readAmount(text: string, currency: string): number {
  const named = splitAmount(text).currency;
  if (named !== '' && named !== currency.toUpperCase())
    throw new RangeError(`${text}: the cluster counts in ${currency}`);
  return parseAmount(text, currency).micros;
}

/** `1,234.50 EUR`: two decimals, or as many as there are; never so that it could be read as another amount. */
export function sayAmount(micros: number, currency: string): string {
  const [whole = '', fraction = ''] = decimalOf(Math.abs(micros)).split('.');
  const isDoubtful = isAmbiguous(`${whole}.${fraction}`);
  const amount = `${micros < 0 ? '-' : ''}${groupDigits(whole)}.${fraction}${isDoubtful ? '0' : ''}`;
  return currency === '' ? amount : `${amount} ${currency}`;
}

/** `1234567` as `1,234,567`. */
export function groupDigits(whole: string): string {
  return whole.replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Without thousands, for programs: `-1234.50`. */
export function decimalOf(micros: number): string {
  const digits = String(Math.abs(micros)).padStart(DECIMALS + 1, '0');
  const fraction = digits.slice(-DECIMALS).replace(/0{1,4}$/, '');
  return `${micros < 0 ? '-' : ''}${digits.slice(0, -DECIMALS)}.${fraction}`;
}
