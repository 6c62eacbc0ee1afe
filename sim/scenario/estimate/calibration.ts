/** Simulates a serving benchmark, and scales an estimate to one or two measured results. */
import { Batch, Sequence } from '../../devices/batch.ts';
import { longestContextOf } from '../../devices/cache-rule.ts';
import { requestDelayUs } from '../../devices/profile-times.ts';
import type { Timings } from '../base/profile-schema.ts';
import { kvCapacityOf, type Server } from './memory.ts';
import { EstimateError } from './model-config.ts';
import { estimateTimings, type Factors } from './roofline.ts';
import { formatSeconds } from '../../../formats/quantity-text.ts';

/** A closed loop: each of `concurrency` clients sends its next request as soon as it has an answer. */
export interface Load {
  readonly concurrency: number;
  readonly promptTokens: number;
  readonly outputTokens: number;
}

export interface Measurement extends Load {
  /** The mean time until an answer is complete. */
  readonly latencyUs: number;
}

export interface Calibration extends Factors {
  /** `alike` means two measurements that could not separate the factors, so that they count as one. */
  readonly basis: 'one' | 'alike' | 'two';
}

/** A measurement, compared with the estimate. */
interface Comparison {
  /** The measured latency divided by the estimated one. */
  readonly ratio: number;
  /** The share of the estimated latency that `Factors.load` multiplies. */
  readonly loadShare: number;
}

const ROUNDS = 2;
const MAX_CONCURRENCY = 1_024;
/** A larger disagreement suggests a wrong unit, or a measurement of something else. */
const MAX_SCALE = 5;
/** Errors of the measurements are divided by the difference of their load shares, so it must not be small. */
const MIN_SHARE_GAP = 0.2;
/** The most by which the ratios of two similar measurements may differ. */
const MAX_SPREAD = 1.5;

/** Returns the mean latency. It omits each client's first request, because those all arrive at once. */
export function simulateLatencyUs(timings: Timings, kvCapacity: number, load: Load): number {
  const batch = new Batch(timings, kvCapacity);
  const delayUs = requestDelayUs(timings, load.promptTokens);
  /** The times at which requests were sent, before and after they join the batch. */
  const delayed = Array.from({ length: load.concurrency }, () => 0);
  const running: { sequence: Sequence; sentUs: number }[] = [];
  let answers = 0;
  let totalUs = 0;
  while (answers < ROUNDS * load.concurrency) {
    const nowUs = Math.min(batch.plan(), (delayed.at(0) ?? Infinity) + delayUs);
    batch.advance(nowUs);
    // Equal requests end in order of arrival.
    while (running.at(0)?.sequence.phase === 'done') {
      const { sentUs } = running.shift()!;
      delayed.push(nowUs);
      if (sentUs === 0) continue;
      answers++;
      totalUs += nowUs - sentUs;
    }
    while (delayed.length > 0 && delayed[0] + delayUs <= nowUs) {
      const sequence = new Sequence(load.promptTokens, load.outputTokens);
      batch.join(sequence);
      running.push({ sequence, sentUs: delayed.shift()! });
    }
  }
  return totalUs / answers;
}

/** Returns the factors with which the estimate reproduces one measurement, or a light and a heavy one. */
export function calibrate(server: Server, measurements: readonly Measurement[]): Calibration {
  const comparisons = measurements.map((measured) => compare(server, measured));
  const [light, heavy] = comparisons.toSorted((left, right) => left.loadShare - right.loadShare);
  if (comparisons.length === 1) return { basis: 'one', base: light.ratio, load: light.ratio };

  const gap = heavy.loadShare - light.loadShare;
  if (gap < MIN_SHARE_GAP) {
    if (!isWithin(heavy.ratio / light.ratio, MAX_SPREAD)) throw contradiction(light, heavy);
    const mean = Math.sqrt(light.ratio * heavy.ratio);
    return { basis: 'alike', base: mean, load: mean };
  }
  // A closed loop's latency is nearly linear in the factors: ratio = base + loadShare × (load − base).
  const slope = (heavy.ratio - light.ratio) / gap;
  const base = light.ratio - slope * light.loadShare;
  const load = base + slope;
  if (!isWithin(base, MAX_SCALE) || !isWithin(load, MAX_SCALE)) throw contradiction(light, heavy);
  return { basis: 'two', base, load };
}

function compare(server: Server, measured: Measurement): Comparison {
  if (measured.concurrency > MAX_CONCURRENCY)
    throw new EstimateError(`--concurrency must be at most ${MAX_CONCURRENCY}`);
  const timings = estimateTimings(server);
  const kvCapacity = kvCapacityOf(server);
  const limit = Math.min(
    longestContextOf(timings.cacheLayers, kvCapacity),
    server.shape.contextLimit ?? Infinity,
  );
  if (measured.promptTokens + measured.outputTokens > limit)
    throw new EstimateError(
      `this server holds at most ${limit} tokens per request; give --prompt-tokens and --output-tokens for one request`,
    );
  const estimatedUs = simulateLatencyUs(timings, kvCapacity, measured);
  const ratio = measured.latencyUs / estimatedUs;
  if (!isWithin(ratio, MAX_SCALE))
    throw new EstimateError(
      `--latency of ${formatSeconds(measured.latencyUs)} differs from the estimate of ${formatSeconds(estimatedUs)} by more than a factor of ${MAX_SCALE}; give the mean time of a whole answer, or measure the server with \`watershed profile URL\``,
    );
  const doubledUs = simulateLatencyUs(estimateTimings(server, { base: 1, load: 2 }), kvCapacity, measured);
  return { ratio, loadShare: doubledUs / estimatedUs - 1 };
}

function contradiction(light: Comparison, heavy: Comparison): EstimateError {
  return new EstimateError(
    `the measurements contradict each other: the lighter one took ${light.ratio.toFixed(2)} times its estimate and the heavier one ${heavy.ratio.toFixed(2)} times, which their loads cannot explain. Check that their values are in the same order, and that both are from one server without cached prompts, or give only the one nearer to your load`,
  );
}

function isWithin(ratio: number, factor: number): boolean {
  return ratio >= 1 / factor && ratio <= factor;
}
