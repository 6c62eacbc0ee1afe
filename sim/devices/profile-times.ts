/** Looks up times in an accelerator profile. The results are whole microseconds. */
import type { Curve } from '../scenario/base/profile-schema.ts';

/** Returns the time of one pass over prompts with `tokens` in total. Beyond the last point, the throughput stays constant. */
export function prefillUs(curve: Curve, tokens: number): number {
  return timeAt(curve, tokens, ORIGIN);
}

/** Returns the time of one step that gives a token to each of `requests`. Beyond the last point, the last segment continues. */
export function decodeUs(curve: Curve, requests: number): number {
  return timeAt(curve, requests, curve.at(-2) ?? ORIGIN);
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
