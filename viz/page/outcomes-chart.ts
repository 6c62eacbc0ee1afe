import { area, curveStepAfter, max, scaleLinear, type ScaleLinear, type Selection } from 'd3';
import { isDebtRefusal, type FailureGroup } from '../data/failures.ts';
import { formatClock } from '../words/clock.ts';
import {
  colourOf,
  outcomeOfSeries,
  isPodSeries,
  labelOf,
  PLACE_LABELS,
  type Place,
} from '../words/outcomes.ts';
import type { Store } from './store.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

/** Counts of the requests completed in a time interval, by series. */
export interface Bin {
  readonly fromUs: number;
  readonly untilUs: number;
  readonly counts: readonly number[];
}

/** Round intervals for the time axis. */
const NICE_US = [
  1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200, 86_400,
].map((seconds) => seconds * 1_000_000);

/** Minimum bin width, in px. */
const BIN_WIDTH = 5;
/** Minimum distance between the labels of the vertical axis, in px. */
const TICK_HEIGHT = 13;

export function niceSpanAbove(spanUs: number): number {
  return NICE_US.find((nice) => nice >= spanUs) ?? Math.ceil(spanUs / 86_400e6) * 86_400e6;
}

/** Groups frames into bins of equal length. A shorter final bin is not scaled up. */
function binFrames(store: Store, spanUs: number, fromUs: number, lastUs: number): Bin[] {
  const { frames, series, startUs } = store;
  const bins: Bin[] = [];
  // Align to a bin boundary, even if the first bin is only partly visible.
  const binFromUs = startUs + Math.floor((fromUs - startUs) / spanUs) * spanUs;
  let before = frames.findLastIndex(({ timeUs }) => timeUs <= binFromUs);
  for (let i = before + 1; i < frames.length && frames[i].timeUs <= lastUs + spanUs; i++) {
    const bin = Math.ceil((frames[i].timeUs - startUs) / spanUs);
    const next = frames[i + 1];
    if (next !== undefined && Math.ceil((next.timeUs - startUs) / spanUs) === bin) continue;
    const counts = series.map((name) => store.sumAt(name, i) - store.sumAt(name, before));
    bins.push({ fromUs: startUs + (bin - 1) * spanUs, untilUs: startUs + bin * spanUs, counts });
    before = i;
  }
  return bins;
}

export function drawOutcomes(
  parent: Selection<SVGGElement, unknown, null, undefined>,
  store: Store,
  x: ScaleLinear<number, number>,
  top: number,
  bottom: number,
): { readonly bins: readonly Bin[]; readonly unit: string } {
  const [left, right] = x.range();
  const [fromUs, untilUs] = x.domain();
  const usPerPx = (untilUs - fromUs) / Math.max(1, right - left);
  const spanUs = niceSpanAbove(Math.max(usPerPx * BIN_WIDTH, store.header.periodUs));
  const bins = binFrames(store, spanUs, fromUs, untilUs);
  const xInside = (timeUs: number): number => x(Math.min(Math.max(timeUs, fromUs), untilUs));
  const { series } = store;
  const ownMost = max(bins, ({ counts }) => counts.reduce((sum, count) => sum + count, 0)) ?? 0;
  const [, most] = store.clock.axes.cover(store, 'outcomes', `per ${spanUs}`, [0, ownMost]);
  const y = scaleLinear([0, Math.max(most, 1)], [bottom, top]).nice(3);
  parent.selectAll('*').remove();
  const round = y.ticks(3).filter((tick) => Number.isInteger(tick) && tick > 0 && most > 0);
  // Many fault lanes leave the chart too low for all labels.
  const ticks = round.length * TICK_HEIGHT > bottom - top ? round.slice(-1) : round;
  const grid = parent.selectAll('g.grid').data(ticks).join('g').attr('class', 'grid');
  grid.append('path').attr('d', (tick) => `M${left},${y(tick)}H${right}`);
  grid
    .append('text')
    .attr('x', left - 8)
    .attr('y', (tick) => y(tick))
    .attr('dy', '0.32em')
    .text((tick) => (ticks.at(-1)! < 10_000 ? formatNumber(tick) : `${tick / 1_000}k`));
  series.forEach((name, s) => {
    const below = (bin: Bin): number => bin.counts.slice(0, s).reduce((sum, count) => sum + count, 0);
    const layer = area<Bin>()
      .x((bin) => xInside(bin.fromUs))
      .y0((bin) => y(below(bin)))
      .y1((bin) => y(below(bin) + bin.counts[s]))
      .curve(curveStepAfter);
    const last = bins.at(-1);
    // Repeat the last bin at its end time to close the step curve.
    const steps = last === undefined ? [] : [...bins, { ...last, fromUs: last.untilUs }];
    parent
      .append('path')
      .attr('class', 'series')
      .attr('data-series', name)
      .style('fill', colourOf(name))
      .attr('d', layer(steps));
  });
  return { bins, unit: `${describeEnded(store)} completed per ${formatBin(spanUs)}` };
}

/** Names the kinds of request that the chart counts. */
function describeEnded({ ofPods, series, sums }: Store): string {
  if (ofPods.length === 0) return 'requests';
  const hasOthers = series.some((name) => !isPodSeries(name) && (sums.get(name)?.at(-1) ?? 0) > 0);
  return hasOthers ? 'model and pod requests' : 'pod requests';
}

function formatBin(spanUs: number): string {
  const seconds = spanUs / 1_000_000;
  if (seconds < 60) return seconds === 1 ? 'second' : `${seconds} s`;
  return seconds < 3_600 ? `${seconds / 60} min` : `${seconds / 3_600} h`;
}

export function describeBin(store: Store, bin: Bin): string[] {
  const { series, startUs } = store;
  const lines = [`${formatClock(bin.fromUs - startUs)} – ${formatClock(bin.untilUs - startUs)}`];
  bin.counts.forEach((count, s) => {
    if (count > 0) lines.push(`${formatNumber(count)}  ${labelOfSeries(series[s], store)}`);
  });
  return lines;
}

/** Requests for a deleted pod get the code NO_ELIGIBLE_NODE, whose usual label would mislead. */
export function labelOfPodOutcome({ failures }: Pick<Store, 'failures'>, outcome: string): string {
  const groups = failures?.pods.filter((group) => group.outcome === outcome) ?? [];
  const isDeleted = ({ code }: FailureGroup): boolean => code === 'pod-deleted';
  if (!groups.some(isDeleted)) return labelOf(outcome);
  return groups.every(isDeleted) ? 'refused, pod deleted' : 'refused, deleted or by policy';
}

/** Requests that were refused for debt get the code NO_ELIGIBLE_NODE too. */
export function labelOfOutcome({ failures }: Pick<Store, 'failures'>, outcome: string): string {
  const groups = failures?.requests.filter((group) => group.outcome === outcome) ?? [];
  if (!groups.some(isDebtRefusal)) return labelOf(outcome);
  return groups.every(isDebtRefusal) ? 'refused for debt' : 'debt or no eligible node';
}

export function labelOfSeries(name: string, store: Store): string {
  if (isPodSeries(name)) return `pods: ${labelOfPodOutcome(store, outcomeOfSeries(name))}`;
  return name in PLACE_LABELS ? `answered ${PLACE_LABELS[name as Place]}` : labelOfOutcome(store, name);
}
