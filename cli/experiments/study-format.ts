/** Formats estimates for the terminal. */
import type { Difference, VariantAnalysis } from '../../sim/study/analysis.ts';
import type { Estimate } from '../../sim/study/statistics.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

export const ALIKE = 'alike';

/** Returns two cells: the mean and its interval. */
export function formatEstimate(estimate: Estimate | null): [string, string] {
  if (estimate === null) return ['–', ''];
  return formatSmall(estimate) ?? [formatValue(estimate.mean), formatInterval(estimate)];
}

/** Like `formatEstimate`, for a variant's mean. An invalid one is marked, and gets no interval. */
export function formatMeasure({ measures, isInvalid }: VariantAnalysis, metric: string): [string, string] {
  const [mean, interval] = formatEstimate(measures[metric]);
  return [mean, isInvalid ? 'invalid' : interval];
}

/** Like `formatEstimate`, with a sign, and a star if the difference is significant. */
export function formatDifference(difference: Difference | null): [string, string] {
  if (difference === null) return ['–', ''];
  const { mean, margin, isSignificant } = difference;
  // A difference that exceeds its margin must not be rounded to 0.
  const isHidden = margin !== null && Math.abs(mean) > margin && formatValue(mean) === '0';
  const [size, interval] = formatSmall(difference) ?? [
    isHidden ? mean.toPrecision(1).replace('-', '−') : formatValue(mean),
    formatInterval(difference),
  ];
  return [
    `${mean > 0 ? '+' : ''}${size}`,
    interval === '' ? '' : `${interval}${isSignificant ? ' *' : '  '}`,
  ];
}

/** A smaller margin is usually a rounding error. */
const LEAST_MARGIN = 1e-6;

/** Formats a mean and a margin that are both below 1, to two significant digits of the margin. Otherwise returns null. */
function formatSmall(estimate: Estimate): [string, string] | null {
  const { mean, margin } = estimate;
  if (margin === null || !isSymmetric(estimate)) return null;
  if (Math.abs(mean) >= 1 || margin >= 1 || margin < LEAST_MARGIN) return null;
  const decimals = 1 - Math.floor(Math.log10(Number(margin.toPrecision(2))));
  return [
    Number(mean.toFixed(decimals)).toFixed(decimals).replace('-', '−'),
    `± ${margin.toFixed(decimals)}`,
  ];
}

/** True for a t interval that was not clipped. */
function isSymmetric({ mean, margin, interval, method }: Estimate): boolean {
  return (
    method === 't' && margin !== null && interval?.[0] === mean - margin && interval[1] === mean + margin
  );
}

function formatInterval(estimate: Estimate): string {
  const { margin, interval } = estimate;
  if (margin === null) return '';
  if (interval === null) return ALIKE;
  const [low, high] = interval;
  if (isSymmetric(estimate)) return formatValue(margin) === '0' ? '± <0.01' : `± ${formatValue(margin)}`;
  // The limits of a wide interval need only one decimal.
  const format = (limit: number): string => formatValue(high - low >= 5 ? Number(limit.toFixed(1)) : limit);
  return `[${format(low)}, ${format(high)}]`;
}

export function formatValue(value: number): string {
  const size = Math.abs(value);
  const rounded = size >= 1_000 ? Math.round(value) : Number(value.toFixed(size >= 100 ? 1 : 2));
  return (size >= 1_000 ? formatNumber(rounded) : String(rounded)).replace('-', '−');
}
