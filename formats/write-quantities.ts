import { HOUR_US, MINUTE_US, MS_US, SECOND_US } from '../core/kernel/time.ts';
import { isAmbiguous } from './numbers.ts';
import { parseGap } from './units.ts';

/** Formats quantities in scenario syntax without rounding. This is the inverse of `units.ts`. */

/** The most decimals that the parser accepts. */
const MAX_DECIMALS = 9;

/** `2min`, `37.25s`, `250ms`. */
export function writeDuration(us: number): string {
  if (us < 0) return `-${writeDuration(-us)}`;
  if (us === 0) return '0s';
  // Use minutes for whole minutes from two upwards.
  if (us >= 2 * MINUTE_US && us % MINUTE_US === 0) return `${us / MINUTE_US}min`;
  if (us >= SECOND_US && us % MS_US === 0) return `${decimal(us, 6)}s`;
  if (us % 10 === 0) return `${decimal(us, 3)}ms`;
  return `${us}us`;
}

/** Parts per million as `12.5%`. */
export function writeShare(ppm: number): string {
  return `${decimal(ppm, 4)}%`;
}

/** Money as `0.002EUR`. */
export function writeAmount(micros: number, currency: string): string {
  const number = decimal(micros, 6);
  return `${number}${isAmbiguous(number) ? '0' : ''}${currency}`;
}

/** Bytes as `1MB`. */
export function writeSize(bytes: number): string {
  for (const [unit, digits] of [
    ['GB', 9],
    ['MB', 6],
    ['kB', 3],
  ] as const)
    if (bytes >= 10 ** digits && bytes % 10 ** (digits - 1) === 0) return `${decimal(bytes, digits)}${unit}`;
  return `${bytes}B`;
}

/** Formats bytes per second, e.g. `500kB/s`. */
export function writeBandwidth(bytesPerSecond: number): string {
  if (bytesPerSecond >= 1e6 && bytesPerSecond % 1e5 === 0) return `${decimal(bytesPerSecond, 6)}MB/s`;
  return `${decimal(bytesPerSecond, 3)}kB/s`;
}

/** Formats the mean time between events as the shortest rate that parses back to it, e.g. `600/h`. */
export function writeRate(gapUs: number): string {
  for (let digits = 0; digits <= MAX_DECIMALS; digits++) {
    const text = `${(HOUR_US / gapUs).toFixed(digits)}/h`;
    if (parseGap(text) === gapUs) return text;
  }
  // The largest unit is the most precise for rare events.
  return `${((24 * HOUR_US) / gapUs).toFixed(MAX_DECIMALS)}/d`;
}

/** Divides an integer by a power of ten exactly, and omits trailing zeros. */
function decimal(value: number, digits: number): string {
  const text = String(value).padStart(digits + 1, '0');
  const fraction = text.slice(-digits).replace(/0+$/, '');
  return text.slice(0, -digits) + (fraction === '' ? '' : `.${fraction}`);
}
