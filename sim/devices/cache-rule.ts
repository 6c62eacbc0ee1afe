/** The size of a request's KV cache, in the unit of `kvCapacity`: one token in all attention layers. */
import { findLargest } from '../base/find-largest.ts';
import type { CacheLayers } from '../scenario/base/profile-schema.ts';

/** Returns the cache of a request with `tokens` of context: the sum of share × min(tokens, window). */
export function cacheTokensOf(layers: readonly CacheLayers[] | undefined, tokens: number): number {
  if (layers === undefined) return tokens;
  let total = 0;
  for (const { share, window = Infinity } of layers) total += share * Math.min(tokens, window);
  return total;
}

/** Returns the most tokens of context whose cache fits into `capacity`. It is Infinity if every layer has a window that fits. */
export function longestContextOf(layers: readonly CacheLayers[] | undefined, capacity: number): number {
  if (layers === undefined) return capacity;
  if (cacheTokensOf(layers, Infinity) <= capacity) return Infinity;
  return findLargest(Number.MAX_SAFE_INTEGER, (tokens) => cacheTokensOf(layers, tokens) <= capacity);
}
