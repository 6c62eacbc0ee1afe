/** Fits an accelerator profile to measured times, and formats it for an include file. */
import { decodeRunUs, prefillUs } from '../../devices/profile-times.ts';
import { DataError } from '../../../formats/csv/data-error.ts';
import type { TimingRow } from '../data/timing-table.ts';
import {
  type CacheLayers,
  MAX_POINT_US,
  MAX_POINTS,
  type Curve,
  type Timings,
} from '../base/profile-schema.ts';
import { writeDuration } from '../../../formats/write-quantities.ts';
import { sumOf } from '../../base/arithmetic.ts';
import { groupBy } from '../../base/group-by.ts';
import { median } from '../../../core/kernel/quantile.ts';

export interface ProfileFit extends Timings {
  /** The median times of each setting (a batch size and a prompt length) that the fit uses. */
  readonly settings: readonly TimingRow[];
  /** The settings that contradict the others and were left out. */
  readonly outliers: readonly TimingRow[];
}

/**
 * Takes the median of each setting's rows, drops the settings that contradict the others, separates the cost of context
 * from the decode times, and makes both curves non-decreasing. Throws DataError if there are too many settings.
 */
export function fitProfile(rows: readonly TimingRow[]): ProfileFit {
  const all = groupBy(rows, ({ batch, promptTokens }) => `${batch} ${promptTokens}`)
    .map((same) => ({
      ...same[0],
      prefillUs: median(same.map((row) => row.prefillUs)),
      decodeUs: median(same.map((row) => row.decodeUs)),
    }))
    .sort((left, right) => left.batch - right.batch || left.promptTokens - right.promptTokens);
  if (all.length > MAX_POINTS)
    throw new DataError(
      0,
      `the table has ${all.length} combinations of batch and prompt size, and the maximum is ${MAX_POINTS}; round the prompt sizes`,
    );
  const outliers = findOutliers(all);
  const settings = all.filter((one) => !outliers.includes(one));
  const decodePer1000Tokens = fitContextCost(settings);
  const withoutContextUs = (one: TimingRow): number =>
    Math.max(1, one.decodeUs - (contextOf(one) * (decodePer1000Tokens ?? 0)) / 1_000);
  return {
    prefill: fitCurve(settings.map((one) => [contextOf(one), one.prefillUs])),
    decode: fitCurve(settings.map((one) => [one.batch, withoutContextUs(one)])),
    decodePer1000Tokens,
    settings,
    outliers,
  };
}

function contextOf({ batch, promptTokens }: TimingRow): number {
  return batch * promptTokens;
}

/**
 * Returns the least-squares slope of the decode time on the context, within each batch size. Single requests alone give
 * no result, because their small differences would be multiplied by the batch size.
 */
function fitContextCost(settings: readonly TimingRow[]): number | undefined {
  const groups = groupBy(settings, ({ batch }) => batch).filter((same) => {
    const prompts = same.map(({ promptTokens }) => promptTokens);
    return Math.max(...prompts) >= 1.5 * Math.min(...prompts);
  });
  if (groups.every(([{ batch }]) => batch === 1)) return undefined;
  let covariance = 0;
  let variance = 0;
  for (const same of groups) {
    const mean = sumOf(same, contextOf) / same.length;
    covariance += sumOf(same, (one) => (contextOf(one) - mean) * one.decodeUs);
    variance += sumOf(same, (one) => (contextOf(one) - mean) * (contextOf(one) - mean));
  }
  return Math.min(MAX_POINT_US, Math.max(0, Math.round((1_000 * covariance) / variance)));
}

/** Returns the relative errors of a profile's two times for one setting, e.g. -0.1 if a time is 10% too short. */
export function errorsOf(timings: Timings, row: TimingRow): { prefill: number; decode: number } {
  return {
    prefill: prefillUs(timings.prefill, contextOf(row)) / row.prefillUs - 1,
    decode: decodeRunUs(timings, row.batch, contextOf(row), 1) / row.decodeUs - 1,
  };
}

/** Repeatedly removes the setting that contradicts the most others. A single contradiction does not show which is wrong. */
function findOutliers(settings: readonly TimingRow[]): TimingRow[] {
  const counts = new Map(
    settings.map((one) => [one, settings.filter((other) => areContradictory(one, other)).length]),
  );
  const outliers: TimingRow[] = [];
  for (;;) {
    const [worst, count] = [...counts].reduce((most, entry) => (entry[1] >= most[1] ? entry : most));
    if (count < 2) return outliers;
    outliers.push(worst);
    counts.delete(worst);
    for (const [other, its] of counts) if (areContradictory(worst, other)) counts.set(other, its - 1);
  }
}

/** More work cannot take less than half the time, or more than twice the time that quadratic growth would give. */
function areContradictory(one: TimingRow, other: TimingRow): boolean {
  const [small, large] =
    one.batch <= other.batch && one.batch * one.promptTokens <= other.batch * other.promptTokens
      ? [one, other]
      : [other, one];
  const growth = (large.batch * large.promptTokens) / (small.batch * small.promptTokens);
  if (growth < 1 || large.batch < small.batch) return false;
  const isOdd = (ratio: number, most: number): boolean => ratio < 0.5 || ratio > 2 * most * most;
  const batchGrowth = large.batch / small.batch;
  return (
    isOdd(large.prefillUs / small.prefillUs, Math.max(growth, batchGrowth)) ||
    isOdd(large.decodeUs / small.decodeUs, Math.max(growth, batchGrowth))
  );
}

/** Takes the median at each size, then averages neighbours whose times fall (isotonic regression). */
function fitCurve(points: Curve): Curve {
  const blocks: { sizes: number[]; totalUs: number }[] = [];
  const meanOf = ({ sizes, totalUs }: (typeof blocks)[number]): number => totalUs / sizes.length;
  for (const same of groupBy(points, ([size]) => size).sort((left, right) => left[0][0] - right[0][0])) {
    let block = { sizes: [same[0][0]], totalUs: median(same.map(([, us]) => us)) };
    while (blocks.length > 0 && meanOf(blocks.at(-1)!) > meanOf(block)) {
      const { sizes, totalUs } = blocks.pop()!;
      block = { sizes: [...sizes, ...block.sizes], totalUs: totalUs + block.totalUs };
    }
    blocks.push(block);
  }
  return blocks.flatMap((block) =>
    block.sizes.map((size) => [size, Math.round(Number(meanOf(block).toPrecision(3)))] as const),
  );
}

/** Returns the text of an include file that defines one profile. */
export function formatProfile(
  name: string,
  about: string,
  { prefill, decode, decodePer1000Tokens, prefillPerMillionPairs, cacheLayers }: Timings,
  more: Readonly<Record<string, string | number | undefined>> = {},
): string {
  const pointsOf = (curve: Curve): string[] =>
    curve.map(([size, us]) => `      ${size}: ${writeDuration(us)}`);
  return [
    'profiles:',
    `  ${name}:`,
    `    about: ${JSON.stringify(about)}`,
    ...Object.entries(more).flatMap(([key, value]) =>
      value === undefined ? [] : `    ${key}: ${JSON.stringify(value)}`,
    ),
    '    prefill: # by total prompt tokens',
    ...pointsOf(prefill),
    ...(prefillPerMillionPairs === undefined
      ? []
      : [
          `    prefillPerMillionPairs: ${writeDuration(prefillPerMillionPairs)} # more for attention, by position in the prompt`,
        ]),
    '    decode: # per step, by requests in the batch',
    ...pointsOf(decode),
    ...(decodePer1000Tokens === undefined
      ? []
      : [
          `    decodePer1000Tokens: ${writeDuration(decodePer1000Tokens)} # more per step, by the context of the whole batch`,
        ]),
    ...(cacheLayers === undefined
      ? []
      : [
          '    cacheLayers: # a request holds the sum of share × min(tokens, window)',
          ...cacheLayers.map(formatLayers),
        ]),
    '',
  ].join('\n');
}

function formatLayers({ share, window }: CacheLayers): string {
  return `      - { share: ${share}${window === undefined ? '' : `, window: ${window}`} }`;
}
