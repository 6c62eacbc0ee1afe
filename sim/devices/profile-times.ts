/** Looks up times in an accelerator profile. The results are whole microseconds. */
import type { Curve, Timings } from '../scenario/base/profile-schema.ts';
import { countCacheReads, countPairs } from './cache-rule.ts';

/** The most prompt tokens that one pass reads. Engines split longer prompts (chunked prefill). */
export const PASS_TOKENS = 2_048;

/** Returns the time that an idle server needs for prompts with `tokens` in total, without `attentionUs`. Beyond the last point, the throughput stays constant. */
export function prefillUs(curve: Curve, tokens: number): number {
  return timeAt(curve, tokens, ORIGIN);
}

/** Returns the time of one step for `requests` without any context. Beyond the last point, the last segment continues. */
export function decodeUs(curve: Curve, requests: number): number {
  return timeAt(curve, requests, curve.at(-2) ?? ORIGIN);
}

/** Returns the time of `steps` consecutive decode steps, which read `readTokens` of cache in total. */
export function decodeStepsUs(
  { decode, decodePer1000Tokens = 0 }: Timings,
  requests: number,
  readTokens: number,
  steps: number,
): number {
  return steps * decodeUs(decode, requests) + Math.floor((readTokens * decodePer1000Tokens) / 1_000);
}

/** Returns the time of `steps` consecutive decode steps for equal requests, which start with `contextTokens` in total. */
export function decodeRunUs(
  timings: Timings,
  requests: number,
  contextTokens: number,
  steps: number,
): number {
  const readTokens = countCacheReads(timings.cacheLayers, requests, contextTokens, steps);
  return decodeStepsUs(timings, requests, readTokens, steps);
}

/** Returns the time that attention adds to the prefill curve for `tokens` of one prompt, which follow `earlierTokens`. */
export function attentionUs(
  { prefillPerMillionPairs = 0, cacheLayers }: Timings,
  earlierTokens: number,
  tokens: number,
): number {
  return Math.round((countPairs(cacheLayers, earlierTokens, tokens) * prefillPerMillionPairs) / 1_000_000);
}

/** Returns the part of a prompt's prefill time that does not occupy the accelerator, such as tokenizing and HTTP. */
export function requestDelayUs(timings: Timings, tokens: number): number {
  return prefillUs(timings.prefill, tokens) - readingUs(timings, Math.max(1, tokens));
}

/**
 * Returns the time that the accelerator needs to read `tokens` of prompts during decode steps.
 *
 * @param stepsUs the time of those steps without the prompts, or 0 if no request is decoding
 * @param earlierTokens the part of the same backlog that was read before, because long prompts cost more per token
 */
export function sharedPassUs(timings: Timings, stepsUs: number, tokens: number, earlierTokens = 0): number {
  const aloneUs = readingUs(timings, earlierTokens + tokens) - readingUs(timings, earlierTokens);
  return Math.max(aloneUs, stepsUs === 0 ? 1 : stepsUs + marginalUs(timings.prefill, tokens));
}

/** Returns the latency in a batch that always holds `requests` equal requests, which start at different times. */
export function steadyLatencyUs(
  timings: Timings,
  requests: number,
  promptTokens: number,
  answerTokens: number,
): number {
  const others = requests - 1;
  const stepUs =
    others === 0 ? 0 : decodeRunUs(timings, others, others * (promptTokens + answerTokens / 2), 1);
  const stepsUs = Math.ceil(promptTokens / PASS_TOKENS) * stepUs;
  const promptUs =
    sharedPassUs(timings, stepsUs, Math.max(1, promptTokens)) + attentionUs(timings, 0, promptTokens);
  const answerUs = decodeRunUs(timings, requests, requests * promptTokens, Math.max(0, answerTokens - 1));
  // While a request runs, each of the others is replaced once.
  return requestDelayUs(timings, promptTokens) + promptUs + others * (promptUs - stepsUs) + answerUs;
}

/**
 * Returns the accelerator's part of the prefill time. For one pass, that is at most a decode step plus the tokens'
 * marginal cost. Further passes follow the curve.
 */
function readingUs(timings: Timings, tokens: number): number {
  const { prefill, decode } = timings;
  if (tokens === 0) return 0;
  const wholeUs = prefillUs(prefill, tokens);
  if (tokens <= PASS_TOKENS) return Math.min(wholeUs, decodeUs(decode, 1) + marginalUs(prefill, tokens));
  const known = Math.max(PASS_TOKENS, Math.min(tokens, prefill.at(-1)![0]));
  const knownUs = prefillUs(prefill, known) - requestDelayUs(timings, PASS_TOKENS);
  return Math.min(wholeUs, Math.ceil((knownUs * tokens) / known));
}

/**
 * Returns the time that `tokens` add to a pass. The slope is taken over the last three quarters of a pass, because the
 * curve is flat at first: an otherwise idle GPU computes a short prompt while it waits for the weights.
 */
function marginalUs(curve: Curve, tokens: number): number {
  const to = Math.min(PASS_TOKENS, curve.at(-1)![0]);
  const from = Math.max(curve[0][0], to / 4);
  const toUs = prefillUs(curve, to);
  const slopedUs = from < to ? ((toUs - prefillUs(curve, from)) * tokens) / (to - from) : Infinity;
  return Math.ceil(Math.min(slopedUs, (toUs * tokens) / to));
}

const ORIGIN = [0, 0] as const;

/** Interpolates linearly. Beyond the last point, it follows the line from `extendFrom` through that point. */
function timeAt(curve: Curve, size: number, extendFrom: Curve[number]): number {
  let next = 0;
  while (next < curve.length && curve[next][0] < size) next++;
  if (next === 0) return curve[0][1];
  // Every pass looks up several times, and indexing is faster than destructuring.
  const from = next === curve.length ? extendFrom : curve[next - 1];
  const to = curve[Math.min(next, curve.length - 1)];
  return from[1] + Math.ceil(((to[1] - from[1]) * (size - from[0])) / (to[0] - from[0]));
}
