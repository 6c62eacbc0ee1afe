/**
 * Returns a throttled trigger for `ask`. Calls never overlap and are at least `pauseMs` apart. Triggers during a call
 * cause one more call, unless `signal` is aborted.
 */
export function throttleFetch(ask: () => Promise<void>, pauseMs: number, signal?: AbortSignal): () => void {
  let isAsking = false;
  let isStale = false;
  const refresh = async (): Promise<void> => {
    isAsking = true;
    do {
      isStale = false;
      await ask();
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    } while (isStale && signal?.aborted !== true);
    isAsking = false;
  };
  return () => {
    isStale = true;
    if (!isAsking) void refresh();
  };
}
