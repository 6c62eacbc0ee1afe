/** Formats estimates for the terminal. */
import type { Difference } from '../../sim/study/analysis.ts';
import type { Estimate } from '../../sim/study/statistics.ts';
import { formatNumber } from '../terminal/lines.ts';

export const ALIKE = 'alike';

/** Returns two cells: the mean and its interval. */
export function formatEstimate(estimate: Estimate | null): [string, string] {
  return estimate === null ? ['–', ''] : [formatValue(estimate.mean), formatInterval(estimate)];
}

/** Like `formatEstimate`, with a sign, and a star if the difference is significant. */
export function formatDifference(difference: Difference | null): [string, string] {
  if (difference === null) return ['–', ''];
  const { mean, margin, isSignificant } = difference;
  // A difference that exceeds its margin must not be rounded to 0.
  const isHidden = margin !== null && Math.abs(mean) > margin && formatValue(mean) === '0';
  const size = isHidden ? mean.toPrecision(1).replace('-', '−') : formatValue(mean);
  const interval = formatInterval(difference);
  return [
    `${mean > 0 ? '+' : ''}${size}`,
    interval === '' ? '' : `${interval}${isSignificant ? ' *' : '  '}`,
  ];
}

function formatInterval({ mean, margin, interval, method }: Estimate): string {
  if (margin === null) return '';
  if (interval === null) return ALIKE;
  const [low, high] = interval;
  if (method === 't' && low === mean - margin && high === mean + margin)
    return formatValue(margin) === '0' ? '± <0.01' : `± ${formatValue(margin)}`;
  // The limits of a wide interval need only one decimal.
  const format = (limit: number): string => formatValue(high - low >= 5 ? Number(limit.toFixed(1)) : limit);
  return `[${format(low)}, ${format(high)}]`;
}

export function formatValue(value: number): string {
  const size = Math.abs(value);
  const rounded = size >= 1_000 ? Math.round(value) : Number(value.toFixed(size >= 100 ? 1 : 2));
  return (size >= 1_000 ? formatNumber(rounded) : String(rounded)).replace('-', '−');
}
