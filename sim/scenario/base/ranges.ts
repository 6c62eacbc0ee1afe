/** Ranges such as `1..12` and `0%..20%:5%`, which include both ends. */

const QUANTITY = String.raw`(-?\d+(?:\.\d+)?)\s*([\p{L}%/]*)`;
const RANGE = new RegExp(String.raw`^${QUANTITY}\s*\.\.\s*${QUANTITY}(?:\s*:\s*${QUANTITY})?$`, 'u');
const MAX_VALUES = 10_000;

/** Returns the values of `FROM..TO` or `FROM..TO:STEP` as text, or null for other text. Throws RangeError. */
export function expandRange(text: string): string[] | null {
  const match = RANGE.exec(text.trim());
  if (match === null) return null;
  const numbers = [match[1], match[3], match.at(5) ?? '1'];
  const [unit = '', other] = new Set([match[2], match[4], match[6]].filter(Boolean));
  if (other !== undefined) throw new RangeError(`the range mixes the units ${unit} and ${other}`);
  // Whole multiples of the last decimal avoid rounding errors.
  const decimals = Math.max(...numbers.map((number) => number.split('.').at(1)?.length ?? 0));
  const [from, to, step] = numbers.map((number) => Math.round(Number(number) * 10 ** decimals));
  if (![from, to, step].every(Number.isSafeInteger)) throw new RangeError('the range has too many digits');
  if (step <= 0) throw new RangeError('the step is not above 0');
  const length = Math.abs(to - from) / step + 1;
  if (!Number.isInteger(length))
    throw new RangeError(`steps of ${numbers[2]}${unit} do not end at ${numbers[1]}${unit}`);
  if (length > MAX_VALUES) throw new RangeError('the range has more than 10,000 values');
  const valueAt = (i: number): number => (from + Math.sign(to - from) * i * step) / 10 ** decimals;
  return Array.from({ length }, (_, i) => `${valueAt(i).toFixed(decimals)}${unit}`);
}

/** A range of operator numbers. */
export const OPERATOR_RANGE = /^[1-9]\d{0,3}\.\.[1-9]\d{0,3}$/;

/** Returns the operators that a number or a range names, or null for the name of a place. */
export function expandOperators(word: number | string): number[] | null {
  return typeof word === 'number' ? [word] : (expandRange(word)?.map(Number) ?? null);
}
