import { HOUR_US, MINUTE_US, MS_US, SECOND_US } from '../core/kernel/time.ts';
import { isAmbiguous, possibleNumbersOf } from './numbers.ts';

/**
 * A kind of quantity with a unit, such as `400ms`, `1.5%`, `24GB`, `40/min` or `1Gb/s`. Parsing never guesses a unit,
 * and it rejects values that are not a whole number of the smallest unit. Only binary sizes are rounded down.
 */
export interface Quantity {
  /** The expected format, with examples, for error messages. */
  readonly expected: string;
  /** The error text for a well-formed value that is too precise or is 0. */
  readonly exact: string;
  readonly pattern: RegExp;
  readonly units: Readonly<Record<string, bigint>>;
  /** The units to suggest when the unit is missing. */
  readonly usual: readonly string[];
  /** Units that programs commonly output, as multiples of the smallest unit. */
  readonly programs: readonly bigint[];
  /** The largest representable value, for error messages. */
  readonly most: string;
}

/** A twelfth of a year of 365 days. */
export const MONTH_US = 730 * HOUR_US;

export const DURATION = quantity(
  'a time with its unit, e.g. 250ms, 30s, 20min or 2h',
  'whole microseconds',
  {
    us: 1,
    ms: MS_US,
    s: SECOND_US,
    min: MINUTE_US,
    h: HOUR_US,
    d: 24 * HOUR_US,
    mo: MONTH_US,
    y: 12 * MONTH_US,
  },
  ['ms', 's', 'min'],
  [MS_US, 1],
);

/** Parts per million. */
export const SHARE = quantity('a share in percent, e.g. 1.5%', 'at most four decimals', { '%': 10_000 }, [
  '%',
]);

/** Bytes; GB is 10^9, GiB 2^30. */
export const SIZE = quantity(
  'a size with its unit, e.g. 1MB, 24GB or 2TB',
  'whole bytes',
  {
    B: 1,
    kB: 1e3,
    MB: 1e6,
    GB: 1e9,
    TB: 1e12,
    PB: 1e15,
    KiB: 2 ** 10,
    MiB: 2 ** 20,
    GiB: 2 ** 30,
    TiB: 2 ** 40,
  },
  ['MB', 'GB'],
  [1],
);

/** Bits per second. */
export const BANDWIDTH = quantity(
  'a bandwidth with its unit, e.g. 100Mb/s or 1Gb/s (b is a bit, B a byte)',
  'a whole number of bits per second, and at least one byte per second',
  {
    'kb/s': 1e3,
    'Mb/s': 1e6,
    'Gb/s': 1e9,
    'Tb/s': 1e12,
    'kB/s': 8e3,
    'MB/s': 8e6,
    'GB/s': 8e9,
    'TB/s': 8e12,
    'kbit/s': 1e3,
    'Mbit/s': 1e6,
    'Gbit/s': 1e9,
  },
  ['Mb/s', 'Gb/s'],
);

/** Watts. */
export const POWER = quantity('a power with its unit, e.g. 700W or 5.6kW', 'whole watts', { W: 1, kW: 1e3 }, [
  'W',
  'kW',
]);

/** A frequency. `parseGap` converts it to the time between events, which the simulator needs. */
export const RATE = quantity(
  'a rate with its unit, e.g. 2/s, 40/min or 600/h',
  'a rate of 0, or of at least 0.00001/d',
  { '/s': SECOND_US, '/min': MINUTE_US, '/h': HOUR_US, '/d': 24 * HOUR_US },
  ['/s', '/min'],
);

function quantity(
  expected: string,
  exact: string,
  units: Record<string, number>,
  usual: readonly string[],
  programs: readonly number[] = [],
): Quantity {
  const [largest, factor] = Object.entries(units).reduce((best, next) => (next[1] > best[1] ? next : best));
  const names = Object.keys(units).map((unit) => unit.replace('/', '\\/'));
  return {
    expected,
    exact,
    pattern: new RegExp(`^\\d{1,15}(\\.\\d{1,9})?(${names.join('|')})$`),
    units: Object.fromEntries(Object.entries(units).map(([unit, factor]) => [unit, BigInt(factor)])),
    usual,
    programs: programs.map(BigInt),
    most: `${Math.floor(Number.MAX_SAFE_INTEGER / factor)}${largest}`,
  };
}

/** Returns µs, or null if the text is not a duration or is finer than 1 µs. */
export function parseDuration(text: string): number | null {
  return parseQuantity(DURATION, text);
}

/** Formats a duration in the largest unit that needs at most two decimals, e.g. `30s` or `1.5min`. */
export function formatDuration(us: number): string {
  if (us > 0 && us % MONTH_US === 0)
    return us % (12 * MONTH_US) === 0 ? `${us / 12 / MONTH_US}y` : `${us / MONTH_US}mo`;
  for (const [unit, factor] of [
    ['h', HOUR_US],
    ['min', MINUTE_US],
    ['s', SECOND_US],
    ['ms', MS_US],
  ] as const) {
    if (us >= factor && (us * 100) % factor === 0) return `${us / factor}${unit}`;
  }
  return us === 0 ? '0s' : `${us}us`;
}

/** Returns the value in the smallest unit, or null if it is malformed, fractional or too large. */
export function parseQuantity(quantity: Quantity, text: string): number | null {
  const parts = splitQuantity(quantity, text);
  if (parts === null) return null;
  const product = parts.digits * parts.factor;
  // Programs print rounded sizes such as 79.19GiB, which are hardly ever whole bytes.
  const isRounded = text.endsWith('iB') && product >= parts.divisor;
  if (!isRounded && product % parts.divisor !== 0n) return null;
  return within(product / parts.divisor);
}

/** Returns true if the text is well-formed but exceeds the safe integer range. */
export function isTooLarge(quantity: Quantity, text: string): boolean {
  const parts = splitQuantity(quantity, text);
  return parts !== null && within((parts.digits * parts.factor) / parts.divisor) === null;
}

/** The mean gap that stands for a rate of zero. JSON cannot hold Infinity. */
export const NEVER_US = Number.MAX_SAFE_INTEGER;

/** Converts a rate to the mean time between events, rounded to µs. Returns null for an invalid rate. */
export function parseGap(text: string): number | null {
  const parts = splitQuantity(RATE, text);
  if (parts === null) return null;
  if (parts.digits === 0n) return NEVER_US;
  const twice = (2n * parts.factor * parts.divisor) / parts.digits;
  return within((twice + 1n) / 2n);
}

/**
 * True for `1.500ms` or `1.000/h`, where the final zero suggests a thousands separator. Seconds are commonly written with three decimals,
 * and shares are never in the thousands.
 */
export function isAmbiguousQuantity(quantity: Quantity, text: string): boolean {
  const [, number = '', unit] = /^([\d.]+0)([^\d.].*)$/.exec(text) ?? [];
  return quantity.units !== SHARE.units && unit !== 's' && isAmbiguous(number);
}

function splitQuantity(
  quantity: Quantity,
  text: string,
): { digits: bigint; divisor: bigint; factor: bigint } | null {
  const { pattern, units } = quantity;
  if (!pattern.test(text) || isAmbiguousQuantity(quantity, text)) return null;
  const [number] = /^-?[\d.]+/.exec(text)!;
  const [whole, fraction = ''] = number.split('.');
  return {
    digits: BigInt(whole + fraction),
    divisor: 10n ** BigInt(fraction.length),
    factor: units[text.slice(number.length)],
  };
}

function within(value: bigint): number | null {
  return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : null;
}

/** Alternative spellings of each unit, used for suggestions. */
const SPELLINGS: Readonly<Record<string, readonly string[]>> = {
  us: ['µs', 'μs', 'usec', 'microsecond', 'microseconds'],
  ms: ['msec', 'msecs', 'millis', 'millisecond', 'milliseconds'],
  s: ['sec', 'secs', 'second', 'seconds', 'S'],
  min: ['m', 'mins', 'minute', 'minutes', 'Min', 'MIN'],
  h: ['hr', 'hrs', 'hour', 'hours', 'H'],
  d: ['day', 'days', 'D'],
  mo: ['month', 'months', 'mon', 'mos'],
  y: ['year', 'years', 'yr', 'yrs', 'Y'],
  '%': ['percent', 'pct', 'per cent'],
  '/s': ['/sec', '/second', 'per second', 'per s', 'hz', 'Hz'],
  '/min': ['/m', '/minute', 'per minute', 'per min'],
  '/h': ['/hour', '/hr', 'per hour', 'per h'],
  '/d': ['/day', 'per day'],
  'kb/s': ['kbps', 'kbit/s'],
  'Mb/s': ['Mbps', 'Mbit/s'],
  'Gb/s': ['Gbps', 'Gbit/s'],
  'Tb/s': ['Tbps', 'Tbit/s'],
  kB: ['KB', 'kb', 'K', 'k'],
  MB: ['mb', 'Mb', 'M'],
  GB: ['gb', 'Gb', 'G'],
  TB: ['tb', 'Tb', 'T'],
};

/** Suggests corrections for an invalid quantity. The list may be empty. */
export function suggestQuantity(quantity: Quantity, found: string): string[] {
  const { units } = quantity;
  const [, written, rest] = /^(\d+(?:[.,'’_\s]\d+)*)\s*(.*)$/.exec(found.trim()) ?? [];
  if (written === undefined) return [];
  const numbers = possibleNumbersOf(written);
  if (rest === '' && units === SHARE.units && numbers.every((number) => Number(number) <= 1))
    return numbers.flatMap(shareOf);
  if (rest === '') return numbers.flatMap((number) => withUnits(quantity, number));
  const asked = rest.replace(/\s+/g, ' ');
  const meant = Object.keys(units).find(
    (unit) => unit === asked || (SPELLINGS[unit] ?? []).some((other) => other === asked),
  );
  return meant === undefined ? [] : numbers.map((number) => number + meant);
}

/** Adds likely units to a bare number. Seven or more digits suggest a small unit such as µs or bytes. */
function withUnits({ units, usual, programs }: Quantity, number: string): string[] {
  if (programs.length === 0 || !/^\d{7,15}$/.test(number)) return usual.map((unit) => number + unit);
  return programs.map((factor) => {
    const value = BigInt(number) * factor;
    const whole = Object.entries(units).filter(([, one]) => value % one === 0n);
    const [unit, one] = whole.reduce((best, next) => (next[1] > best[1] ? next : best));
    return `${value / one}${unit}`;
  });
}

/** Converts a fraction to percent, e.g. `0.99` to 99%. The value 1 could mean 100% or 1%. */
function shareOf(fraction: string): string[] {
  const percent = Number((Number(fraction) * 100).toFixed(7));
  return Number(fraction) === 1 ? ['100%', '1%'] : [`${percent}%`];
}
