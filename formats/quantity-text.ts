/** Numbers and sizes for people to read. `write-quantities.ts` writes the exact forms that files use. */

const formats = new Map<string, Intl.NumberFormat>();

/** A format takes milliseconds to create, so each is created on first use and then kept. */
function format(value: number, options: Intl.NumberFormatOptions): string {
  const key = JSON.stringify(options);
  if (!formats.has(key)) formats.set(key, new Intl.NumberFormat('en', options));
  return formats.get(key)!.format(value);
}

/** Formats 1234567 as 1,234,567. A fraction gets one decimal. */
export function formatNumber(value: number): string {
  const decimals = Number.isInteger(value) ? 0 : 1;
  return format(value + 0, { minimumFractionDigits: decimals, maximumFractionDigits: decimals });
}

/** Formats a count with its noun, e.g. `1 chunk` or `2 chunks`. */
export function counted(count: number, what: string, many = `${what}s`): string {
  return `${formatNumber(count)} ${count === 1 ? what : many}`;
}

/** Formats a size in decimal units, e.g. `12 bytes`, `340 kB` or `1.25 GB`. */
export function formatBytes(bytes: number): string {
  if (bytes < 1e3) return counted(Math.round(bytes), 'byte');
  if (bytes < 1e6) return format(bytes / 1e3, { style: 'unit', unit: 'kilobyte', maximumFractionDigits: 0 });
  if (bytes < 1e9) return format(bytes / 1e6, { style: 'unit', unit: 'megabyte', maximumFractionDigits: 1 });
  return format(bytes / 1e9, { style: 'unit', unit: 'gigabyte', maximumFractionDigits: 2 });
}

/** Formats a duration with three significant digits, e.g. `0.125 s`. */
export function formatSeconds(us: number): string {
  return `${format(us / 1e6, { maximumSignificantDigits: 3 })} s`;
}

/** Formats a result for a table or a chart: the larger it is, the fewer decimals it gets. */
export function formatFigure(value: number): string {
  const size = Math.abs(value);
  if (size < ROUNDING_ERROR) return '0';
  const decimals = size >= 1_000 ? 0 : size >= 100 ? 1 : 2;
  const digits = size >= 10 ? { maximumFractionDigits: decimals } : { maximumSignificantDigits: 3 };
  const text = format(value, digits);
  // Many figures are percentages, for which 100 would hide that something failed.
  const isShort = text === '100' && value < 100 - ROUNDING_ERROR;
  return (isShort ? formatPercentage(value) : text).replace('-', '−');
}

/** A figure that is this close to 0 or 100 differs from it only by floating-point arithmetic. */
const ROUNDING_ERROR = 1e-9;

/** Formats a share, e.g. `75.2 %`. */
export function formatPercent(part: number, whole: number): string {
  return `${formatPercentage((100 * part) / whole)} %`;
}

/** Rounds to one decimal, or to as many as it takes to tell the percentage from 0 and 100. */
function formatPercentage(percent: number): string {
  const gap = Math.min(Math.abs(percent), Math.abs(100 - percent));
  const decimals = gap < ROUNDING_ERROR ? 1 : Math.max(1, Math.floor(-Math.log10(2 * gap)) + 1);
  return format(percent + 0, { minimumFractionDigits: decimals, maximumFractionDigits: decimals });
}

/** Formats a latency as a number of seconds, e.g. `0.043`, `1.93` or `10.1`. */
export function formatLatency(ms: number): string {
  const decimals = ms < 99.5 ? 3 : ms < 9_995 ? 2 : ms < 99_950 ? 1 : 0;
  return format(ms / 1_000, { minimumFractionDigits: decimals, maximumFractionDigits: decimals });
}
