/** Parses amounts of money as users type them, for command lines, tariff files and scenarios. */
import { isAmbiguous, possibleNumbersOf } from './numbers.ts';

const SIGNS: Readonly<Record<string, string>> = { '€': 'EUR', '£': 'GBP' };
/** Amounts are stored in millionths of the currency unit. */
export const DECIMALS = 6;
export const CURRENCY_CODE = /^[A-Z]{3}$/;

/** Splits an amount into its number and its currency. Either is '' if it is missing. */
export function splitAmount(text: string): { readonly number: string; readonly currency: string } {
  // NFKC turns narrow spaces and full-width digits into ordinary ones.
  const [, before = '', number = '', after = ''] =
    /^([^\d.,\s'’+-]*)\s*([\d.,\s'’]*?)\s*([^\d.,\s'’+-]*)$/u.exec(text.normalize('NFKC').trim()) ?? [];
  if (!/\d/.test(number) || (before !== '' && after !== '')) return { number: '', currency: '' };
  return { number, currency: SIGNS[before + after] ?? (before + after).toUpperCase() };
}

/** Returns an unambiguous spelling of each possible reading of an amount: `1400EUR` and `1.40EUR` for `1.400 €`. */
export function suggestAmounts(text: string): string[] {
  const { number, currency } = splitAmount(text);
  return possibleNumbersOf(number).map(
    (one) => `${isAmbiguous(one) || /\.\d$/.test(one) ? `${one}0` : one}${currency}`,
  );
}

/** Reads `3.50EUR`, `€ 3,50`, `1 200` or `1'200.00 EUR`. Throws RangeError, also if the text could mean two amounts. */
export function parseAmount(text: string, example = 'EUR'): { micros: number; currency: string } {
  const refuse = (reason: string): never => {
    throw new RangeError(`${text}: ${reason}`);
  };
  const { number, currency } = splitAmount(text);
  if (number === '') refuse(`expected an amount, e.g. 3.50${example}`);
  const [plain, other] = possibleNumbersOf(number);
  if (plain === undefined)
    refuse('group thousands in threes, and use one point or comma before the decimals');
  if (other !== undefined) refuse(`that could be ${suggestAmounts(text).join(' or ')}: write one of these`);
  const [whole = '', fraction = ''] = plain.split('.');
  if (/[1-9]/.test(fraction.slice(DECIMALS))) refuse('use at most six decimal places');
  const micros = Number(whole) * 1_000_000 + Number(fraction.slice(0, DECIMALS).padEnd(DECIMALS, '0'));
  if (!Number.isSafeInteger(micros)) refuse('this amount is too large to store exactly');
  return { micros, currency };
}
