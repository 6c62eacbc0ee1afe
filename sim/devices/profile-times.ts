/** Looks up times in an accelerator profile. The results are whole microseconds. */
import type { Curve, Timings } from '../scenario/base/profile-schema.ts';

/** Returns the time of one pass over prompts with `tokens` in total. Beyond the last point, the throughput stays constant. */
export function prefillUs(curve: Curve, tokens: number): number {
  return timeAt(curve, tokens, ORIGIN);
}

/** Returns the time of one step for `requests` without any context. Beyond the last point, the last segment continues. */
export function decodeUs(curve: Curve, requests: number): number {
  return timeAt(curve, requests, curve.at(-2) ?? ORIGIN);
}

/** Returns the time of `steps` consecutive decode steps. The batch starts with `contextTokens` in total, and each step adds to them. */
export function decodeRunUs(
  { decode, decodePer1000Tokens = 0 }: Timings,
  requests: number,
  contextTokens: number,
  steps: number,
): number {
  const readTokens = steps * contextTokens + (requests * steps * (steps - 1)) / 2;
  return steps * decodeUs(decode, requests) + Math.floor((readTokens * decodePer1000Tokens) / 1_000);
}

const ORIGIN = [0, 0] as const;

/** Interpolates linearly. Beyond the last point, it follows the line from `extendFrom` through that point. */
function timeAt(curve: Curve, size: number, extendFrom: Curve[number]): number {
  const next = curve.findIndex(([at]) => at >= size);
  if (next === 0) return curve[0][1];
  const [fromSize, fromUs] = next < 0 ? extendFrom : curve[next - 1];
  const [toSize, toUs] = curve.at(next)!;
  return fromUs + Math.ceil(((toUs - fromUs) * (size - fromSize)) / (toSize - fromSize));
}
