const START_MS = performance.now();

export function say(text: string): void {
  console.error(`${((performance.now() - START_MS) / 1_000).toFixed(0).padStart(4)} s  ${text}`);
}
