/** Evaluates the named time series of a scenario. */
import type { ResolvedSeries } from '../scenario/data/resolved-data.ts';

/** Returns the value of the last point that is not later than `atUs`. */
export function seriesAt(series: ResolvedSeries, atUs: number): number {
  return series.values[indexAt(series, atUs % (series.repeatUs ?? Infinity))];
}

/** Returns the time-weighted mean over an interval. */
export function seriesMean(series: ResolvedSeries, fromUs: number, untilUs: number): number {
  if (untilUs <= fromUs) return seriesAt(series, fromUs);
  const { atUs, values, repeatUs = Infinity } = series;
  let sum = 0;
  for (let us = fromUs; us < untilUs;) {
    const i = indexAt(series, us % repeatUs);
    const endUs = Math.min(untilUs, us - (us % repeatUs) + (atUs[i + 1] ?? repeatUs));
    sum += values[i] * (endUs - us);
    us = endUs;
  }
  return sum / (untilUs - fromUs);
}

function indexAt({ atUs }: ResolvedSeries, us: number): number {
  let low = 0;
  let high = atUs.length;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (atUs[middle] <= us) low = middle;
    else high = middle;
  }
  return low;
}
