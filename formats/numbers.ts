/**
 * Parses numbers as users type them, for command lines, tariff files and scenarios. It needs the original text, because
 * `1.200` means 1200 in some countries and 1.2 in others.
 */

const AMBIGUOUS = /^[1-9]\d{0,2}[.,]\d{3}$/;
const PLAIN = /^(\d+|\d*[.,]\d+)$/;
/** Matches a number with one kind of thousands separator, and an optional fraction after a different separator. */
const GROUPED = /^([1-9]\d{0,2}([\s'’_.,])\d{3}(?:\2\d{3})*)(?:(?!\2)[.,](\d+))?$/u;

/** True if the only separator could mark either thousands or a fraction. */
export function isAmbiguous(text: string): boolean {
  return AMBIGUOUS.test(text);
}

/** Returns each possible reading of a number in plain notation. `1,500` has two readings, `1,5` has one, and `1,5,0` has none. */
export function possibleNumbersOf(written: string): string[] {
  if (written.startsWith('-')) return possibleNumbersOf(written.slice(1)).map((number) => `-${number}`);
  if (isAmbiguous(written))
    return [written.replace(/[.,]/, ''), written.replace(',', '.').replace(/\.?0+$/, '')];
  if (PLAIN.test(written)) return [written.replace(',', '.')];
  const [, whole, , fraction] = GROUPED.exec(written) ?? [];
  if (whole === undefined) return [];
  return [whole.replace(/\D/g, '') + (fraction === undefined ? '' : `.${fraction}`)];
}

/** Reads a whole number such as `100000` or `100 000`. Throws RangeError. */
export function readCount(text: string, least: number, most: number): number {
  const numbers = possibleNumbersOf(text.normalize('NFKC').trim());
  const [number = ''] = numbers;
  if (numbers.length > 1)
    throw new RangeError(`${text} could mean ${numbers.join(' or ')}: write it without a separator`);
  if (/^\d+$/.test(number) && Number(number) >= least && Number(number) <= most) return Number(number);
  throw new RangeError(`${text}: expected a whole number from ${least} to ${most}`);
}
