/** Returns a function that returns true once `minutes` of real time have passed. */
export function startTimeLimit(minutes = Infinity): () => boolean {
  const endMs = performance.now() + minutes * 60_000;
  return () => performance.now() >= endMs;
}
