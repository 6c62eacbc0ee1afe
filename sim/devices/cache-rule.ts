/** The size of a request's KV cache, in the unit of `kvCapacity`: one token in all attention layers. */
import { findLargest } from '../base/find-largest.ts';
import type { CacheLayers } from '../scenario/base/profile-schema.ts';

const FULL_ATTENTION: readonly CacheLayers[] = [{ share: 1 }];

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

/** Returns the cache that `steps` decode steps read. The `requests` are equal, and start with `contextTokens` in total. */
export function countCacheReads(
  layers: readonly CacheLayers[] | undefined,
  requests: number,
  contextTokens: number,
  steps: number,
): number {
  let total = 0;
  for (const { share, window } of layers ?? FULL_ATTENTION)
    total += share * sumWindow(window, requests, contextTokens, steps);
  return total;
}

/** Returns the pairs that attention computes for `tokens` of a prompt, which follow `earlierTokens`. Fixed states have none. */
export function countPairs(
  layers: readonly CacheLayers[] | undefined,
  earlierTokens: number,
  tokens: number,
): number {
  let total = 0;
  for (const { share, window } of layers ?? FULL_ATTENTION)
    if (window !== 1) total += share * sumWindow(window, 1, earlierTokens + 1, tokens);
  return total;
}

/** Sums the tokens within a window over `steps` steps, each of which adds one token to every request. */
function sumWindow(
  window: number | undefined,
  requests: number,
  contextTokens: number,
  steps: number,
): number {
  if (window === undefined) return steps * contextTokens + (requests * steps * (steps - 1)) / 2;
  const growingSteps = Math.min(steps, Math.max(0, Math.ceil(window - contextTokens / requests)));
  return (
    sumWindow(undefined, requests, contextTokens, growingSteps) + (steps - growingSteps) * requests * window
  );
}
