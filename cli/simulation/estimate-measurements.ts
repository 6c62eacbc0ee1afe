/** Reads the benchmark results that calibrate an estimate, and describes their effect. */
import { parseDuration } from '../../formats/units.ts';
import type { Calibration, Measurement } from '../../sim/scenario/estimate/calibration.ts';
import { UsageError } from '../terminal/usage.ts';

export interface MeasurementOptions {
  readonly latency?: readonly string[];
  readonly concurrency?: readonly number[];
  readonly promptTokens?: readonly number[];
  readonly outputTokens?: readonly number[];
}

/** Returns one measurement per `--latency`. Another option that is given once applies to both. */
export function readMeasurements(options: MeasurementOptions): Measurement[] | undefined {
  const { latency, concurrency, promptTokens, outputTokens } = options;
  if ((latency ?? concurrency ?? promptTokens ?? outputTokens) === undefined) return undefined;
  if (!latency || !concurrency || !promptTokens || !outputTokens)
    throw new UsageError(
      'a calibration needs all of --latency, --concurrency, --prompt-tokens and --output-tokens',
    );
  if (latency.length > 2)
    throw new UsageError('a calibration takes at most two measurements; give the lightest and the heaviest');
  if ([concurrency, promptTokens, outputTokens].some((values) => values.length > latency.length))
    throw new UsageError(
      'each measurement needs its own --latency; give --concurrency, --prompt-tokens and --output-tokens once, or once per --latency',
    );
  return latency.map((text, i) => {
    const latencyUs = parseDuration(text);
    if (!latencyUs)
      throw new UsageError(
        '--latency must be one time with its unit, e.g. 5.2s or 5200ms; repeat the option for a second measurement',
      );
    return {
      latencyUs,
      concurrency: concurrency.at(i) ?? concurrency[0],
      promptTokens: promptTokens.at(i) ?? promptTokens[0],
      outputTokens: outputTokens.at(i) ?? outputTokens[0],
    };
  });
}

export function describeCalibration({ basis, base, load }: Calibration): string[] {
  if (basis === 'two')
    return [
      `Measured  ${base.toFixed(2)} times the estimate for one token, and ${load.toFixed(2)} times for further load`,
    ];
  const scaled = `Measured  ${base.toFixed(2)} times the estimated latency; all times are scaled to match`;
  if (basis === 'one') return [scaled];
  return [
    scaled,
    'The two measurements are too alike to show how times grow with load, so their mean counts as one. Measure once with 1 to 4 concurrent requests, and once near your peak load.',
  ];
}
