/** Predicts published benchmarks with and without a calibration, and summarises the errors. */
import { quantile } from '../../core/kernel/quantile.ts';
import { calibrate, type Measurement } from '../../sim/scenario/estimate/calibration.ts';
import { EstimateError } from '../../sim/scenario/estimate/model-config.ts';
import type { Factors } from '../../sim/scenario/estimate/roofline.ts';
import type { Point } from './plot.ts';
import { predictRatios, type PublishedServer } from './published.ts';

/** The ways to predict a server's rows, by the number of its rows that calibrate the estimate. */
export const PREDICTIONS = {
  alone: (published: PublishedServer): Point[] => predictRows(published),
  one: predictAfterOne,
  two: predictAfterTwo,
};
export type Basis = keyof typeof PREDICTIONS;

function predictRows(published: PublishedServer, factors?: Factors): Point[] {
  return predictRatios(published, factors).map((ratio, i) => {
    const measuredS = published.rows[i].latencyUs / 1e6;
    return { measuredS, predictedS: ratio * measuredS };
  });
}

/** Calibrates with the row of median load, and predicts the others. */
function predictAfterOne(published: PublishedServer): Point[] {
  const rows = sortByLoad(published);
  return predictOthers(published, [rows[rows.length >> 1]]);
}

/**
 * Calibrates with the lightest and the heaviest row, and predicts the others. If the pair is refused, the server
 * is calibrated with one row, as the refusal advises. Leaving it out would flatter the result.
 */
function predictAfterTwo(published: PublishedServer): Point[] {
  const rows = sortByLoad(published);
  try {
    return predictOthers(published, [rows[0], rows.at(-1)!]);
  } catch (error) {
    if (!(error instanceof EstimateError)) throw error;
    return predictAfterOne(published);
  }
}

/** Returns errors in percent. `bias` is the median signed error, and the others are absolute. */
export function summarizeErrors(points: readonly Point[]) {
  const errors = points.map(
    ({ measuredS, predictedS }) => Math.round(1_000 * (predictedS / measuredS - 1)) / 10,
  );
  const [median, p90, worst] = [0.5, 0.9, 1].map((share) => quantile(errors.map(Math.abs), share));
  return { rows: points.length, median, p90, worst, bias: quantile(errors, 0.5) };
}

function sortByLoad({ rows }: PublishedServer): Measurement[] {
  return rows.toSorted(
    (left, right) => left.concurrency * left.promptTokens - right.concurrency * right.promptTokens,
  );
}

function predictOthers(published: PublishedServer, known: readonly Measurement[]): Point[] {
  const rows = published.rows.filter((row) => !known.includes(row));
  if (rows.length === 0) return [];
  return predictRows({ ...published, rows }, calibrate(published.server, known));
}
