import { check } from '../kernel/check.ts';
import { flag, integer, list, record, signed, type Of } from '../kernel/shape.ts';
import { MAX_MODELS, name } from '../schema/manifest.ts';
import type { RequestSpec } from '../schema/request-spec.ts';

/**
 * A compute node's estimate of how long jobs take, learned from the jobs that it has run (R3-4).
 *
 * The length of an answer is unknown in advance, so the node assumes the model's recent mean. `maxTokens` only caps it.
 * A duration is work times pace. Work is counted in prompt tokens, and the pace is a linear function of the number of
 * other running jobs. All means are moving averages.
 */
const modelTimesShape = record({
  model: name,
  samples: integer,
  /** The model's share of the node's recent jobs. */
  sharePpm: integer,
  /** The mean work of a whole job, and of its output. */
  work: integer,
  outputWork: integer,
  /** The regression of the pace on the number of other jobs, which is in hundredths. */
  paceNs: integer,
  others: integer,
  variance: integer,
  covariance: signed,
  /** The best pace since jobs last ran alone, and whether jobs that run together are much slower than that. */
  basePaceNs: integer,
  isCongested: flag,
});
type ModelTimes = Of<typeof modelTimesShape>;
export const serviceTimesShape = list(modelTimesShape, MAX_MODELS);
type ServiceTimes = Of<typeof serviceTimesShape>;

/** Generating a token is assumed to cost as much as reading this many. Every job also has this much overhead. */
export const WORK_PER_OUTPUT_TOKEN = 64;
/** The numbers of jobs that the means cover. Lengths vary much more than the pace does. */
export const LENGTH_WINDOW = 64;
const PACE_WINDOW = 12;
/** A node refuses no job for its deadline until it has timed this many jobs of the model. */
export const LEAST_SAMPLES = 4;
/** The slowdowns at which congestion begins and ends. They differ, or a node would accept a flood whenever it had caught up. */
const CONGESTED_SLOWDOWN = 2;
const RECOVERED_SLOWDOWN = 1.25;
/** Until the batch size has varied by about half a job, the slope of the regression stays near zero. */
const PRIOR_VARIANCE = 2_500;
/** The pace assumed for a model that has not run yet: 100 generated tokens a second. */
const UNKNOWN_PACE_US = 10_000 / WORK_PER_OUTPUT_TOKEN;

export interface JobSample {
  readonly generatedTokens: number;
  readonly tookUs: number;
  /** The mean number of other jobs that ran at the same time. */
  readonly otherJobs: number;
}

export function recordJob(times: ServiceTimes, want: RequestSpec, sample: JobSample): void {
  const own = timesOf(times, want.model) ?? addModel(times, want.model);
  own.samples = Math.min(own.samples + 1, LENGTH_WINDOW);
  const jobs = Math.min(countSamples(times), LENGTH_WINDOW);
  for (const one of times) one.sharePpm = blend(one.sharePpm, one === own ? 1_000_000 : 0, 1 / jobs);
  const outputWork = sample.generatedTokens * WORK_PER_OUTPUT_TOKEN;
  const work = inputWorkOf(want) + outputWork;
  own.work = blend(own.work, work, 1 / own.samples);
  own.outputWork = blend(own.outputWork, outputWork, 1 / own.samples);
  // A long job says more about the pace than a short one.
  const weight = work / (work + own.work * (Math.min(own.samples, PACE_WINDOW) - 1));
  const paceNs = (1_000 * sample.tookUs) / work;
  const others = 100 * sample.otherJobs;
  const deviation = others - own.others;
  const errorNs = Math.abs(paceNs - own.paceNs);
  own.paceNs = blend(own.paceNs, paceNs, weight);
  check?.(
    'service-time-estimates',
    Math.abs(paceNs - own.paceNs) <= (1 - weight) * errorNs + 1,
    'the service time is wrong',
  );
  own.others = blend(own.others, others, weight);
  own.variance = blend(own.variance, Math.abs(deviation * (others - own.others)), weight);
  own.covariance = blend(own.covariance, deviation * (paceNs - own.paceNs), weight);
  const isAlone = own.others < 100;
  if (own.samples <= LEAST_SAMPLES || isAlone || own.paceNs < own.basePaceNs) own.basePaceNs = own.paceNs;
  own.isCongested = own.paceNs > own.basePaceNs * (own.isCongested ? RECOVERED_SLOWDOWN : CONGESTED_SLOWDOWN);
}

/** Returns the expected duration of a request at the node's base pace. The model must have run. */
export function baseJobUs(times: ServiceTimes, want: RequestSpec): number {
  const own = timesOf(times, want.model)!;
  return (workOf(own, want) * own.basePaceNs) / 1_000;
}

/** Returns the expected duration of a request that runs beside `otherJobs` others. */
export function expectedJobUs(times: ServiceTimes, want: RequestSpec, otherJobs: number): number {
  const own = timesOf(times, want.model);
  if (own === undefined) return inputWorkOf(want) * UNKNOWN_PACE_US;
  return workOf(own, want) * paceUs(own, otherJobs);
}

function workOf({ outputWork }: ModelTimes, want: RequestSpec): number {
  return inputWorkOf(want) + Math.min(outputWork, want.maxTokens * WORK_PER_OUTPUT_TOKEN || Infinity);
}

/** Returns the expected duration of the node's average job beside `otherJobs` others, or 0 if it has run none. */
export function typicalJobUs(times: ServiceTimes, otherJobs: number): number {
  let sum = 0;
  for (const one of times) sum += one.sharePpm * one.work * paceUs(one, otherJobs);
  return Math.round(sum / 1_000_000);
}

export function countSamples(times: ServiceTimes): number {
  return times.reduce((sum, { samples }) => sum + samples, 0);
}

export function timesOf(times: ServiceTimes, model: string): ModelTimes | undefined {
  return times.find((one) => one.model === model);
}

/** A larger batch is never faster, and at worst the jobs share the accelerator without any gain. */
function paceUs({ paceNs, others, variance, covariance }: ModelTimes, otherJobs: number): number {
  const slope = Math.min(Math.max(0, covariance / (variance + PRIOR_VARIANCE)), paceNs / (100 + others));
  return (paceNs + slope * (100 * otherJobs - others)) / 1_000;
}

/** The caller estimates the prompt's tokens, so they are capped at its bytes. */
export function promptTokensOf({ contextTokens, prompt }: RequestSpec): number {
  return Math.min(contextTokens, prompt.sizeBytes);
}

function inputWorkOf(want: RequestSpec): number {
  return promptTokensOf(want) + WORK_PER_OUTPUT_TOKEN;
}

function addModel(times: ServiceTimes, model: string): ModelTimes {
  if (times.length === MAX_MODELS) times.shift();
  const regression = { paceNs: 0, others: 0, variance: 0, covariance: 0, basePaceNs: 0, isCongested: false };
  times.push({ model, samples: 0, sharePpm: 0, work: 0, outputWork: 0, ...regression });
  return times[times.length - 1];
}

export function blend(mean: number, sample: number, weight: number): number {
  return mean + Math.round((sample - mean) * weight);
}
