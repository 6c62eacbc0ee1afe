/** Formats estimates for the terminal. */
import type { Difference, VariantAnalysis } from '../../sim/study/analysis.ts';
import type { Estimate } from '../../sim/study/statistics.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export const ALIKE = 'alike';

/** Returns two cells: the mean and its interval. */
function formatEstimate(estimate: Estimate | null): [string, string] {
  if (estimate === null) return ['–', ''];
  return formatSmall(estimate) ?? [formatFigure(estimate.mean), formatInterval(estimate)];
}

/** Like `formatEstimate`, for a variant's mean. An invalid one is marked, and gets no interval. */
export function formatMeasure({ measures, isInvalid }: VariantAnalysis, metric: string): [string, string] {
  const [mean, interval] = formatEstimate(measures[metric]);
  return [mean, isInvalid ? 'invalid' : interval];
}

/** Like `formatEstimate`, with a sign, and a star if the difference is significant. */
export function formatDifference(difference: Difference | null): [string, string] {
  if (difference === null) return ['–', ''];
  const { mean, isSignificant } = difference;
  const [size, interval] = formatEstimate(difference);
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
  if (isSymmetric(estimate))
    return margin < 0.005 ? '± <0.01' : `± ${formatFigure(Number(margin.toFixed(2)))}`;
  // The limits of a wide interval need only one decimal.
  const format = (limit: number): string => formatFigure(high - low >= 5 ? Number(limit.toFixed(1)) : limit);
  return `[${format(low)}, ${format(high)}]`;
}
