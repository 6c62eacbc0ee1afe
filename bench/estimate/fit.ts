/** Fits the estimate's constants by least absolute logarithmic error, which a few suspect rows cannot dominate. */
import { sumOf } from '../../sim/base/arithmetic.ts';
import type { Constants } from '../../sim/scenario/estimate/roofline.ts';
import { predictRatios, type PublishedServer } from './published.ts';

const START: Constants = {
  bandwidthShare: 0.8,
  computeShare: 0.6,
  layerUs: 20,
  expertLayerUs: 20,
  requestUs: 20,
};
const PROBE = 0.2;

/** Models with experts set only their own constant, because their larger errors would distort the others. */
export function fitConstants(servers: readonly PublishedServer[]): Constants {
  const dense = servers.filter(({ server }) => server.shape.expertLayers === 0);
  const withExperts = servers.filter((one) => !dense.includes(one));
  const common = fitKeys(dense, ['bandwidthShare', 'computeShare', 'layerUs', 'requestUs'], START);
  return fitKeys(withExperts, ['expertLayerUs'], common);
}

/** Latency is nearly linear in the time that each constant costs, so three linearisations suffice. */
function fitKeys(
  servers: readonly PublishedServer[],
  keys: readonly (keyof Constants)[],
  start: Constants,
): Constants {
  const predict = (constants: Constants): number[] =>
    servers.flatMap((one) => predictRatios(one, undefined, constants));
  let best = start;
  for (let round = 0; round < 3; round++) {
    const ratios = predict(best);
    const slopes = keys.map((key) =>
      predict(lengthen(best, key, PROBE)).map((ratio, row) => (ratio - ratios[row]) / PROBE),
    );
    best = solve(ratios, slopes).reduce((constants, change, i) => lengthen(constants, keys[i], change), best);
  }
  return best;
}

/** Lengthens the time that one constant costs, e.g. by 0.1 for 10%. */
function lengthen(constants: Constants, key: keyof Constants, change: number): Constants {
  return { ...constants, [key]: constants[key] * (key.endsWith('Share') ? 1 / (1 + change) : 1 + change) };
}

/** Returns the best changes for the linear model, by iteratively reweighted coordinate descent. */
function solve(start: readonly number[], slopes: readonly number[][]): number[] {
  const rows = start.map((ratio, row) => ({ ratio, slopes: slopes.map((column) => column[row]) }));
  const weightOf = (ratio: number): number => 1 / Math.max(0.02, Math.abs(Math.log(ratio)));
  const changes = slopes.map(() => 0);
  for (let sweep = 0; sweep < 1_000; sweep++)
    for (const i of changes.keys()) {
      const gradient = sumOf(
        rows,
        (row) => (weightOf(row.ratio) * Math.log(row.ratio) * row.slopes[i]) / row.ratio,
      );
      const curvature = sumOf(rows, (row) => weightOf(row.ratio) * (row.slopes[i] / row.ratio) ** 2);
      const step = Math.max(-gradient / curvature, -0.8 - changes[i]);
      changes[i] += step;
      for (const row of rows) row.ratio += step * row.slopes[i];
    }
  return changes;
}
