/** Shares one run of `compute` among concurrent callers, and reuses its result for `maxAgeMs`. */
export function reuseRecent<T>(maxAgeMs: number, compute: () => Promise<T>): () => Promise<T> {
  let result: Promise<T>;
  let untilMs = -Infinity;
  return () => {
    if (performance.now() < untilMs) return result;
    untilMs = Infinity;
    return (result = compute().finally(() => (untilMs = performance.now() + maxAgeMs)));
  };
}
