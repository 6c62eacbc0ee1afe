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
  const decimals = size >= 1_000 ? 0 : size >= 100 ? 1 : 2;
  const digits = size >= 10 ? { maximumFractionDigits: decimals } : { maximumSignificantDigits: 3 };
  return format(value + 0, digits).replace('-', '−');
}
