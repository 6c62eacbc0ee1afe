/**
 * Asks the server for what is shown, and again when that has changed meanwhile: one question at a time, with a pause between two.
 * Returns what is to be called whenever the answer may have changed. A signal ends it.
 */
export function askAgain(ask: () => Promise<void>, pauseMs: number, signal?: AbortSignal): () => void {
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
