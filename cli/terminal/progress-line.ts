/** A line of progress on standard error, which each update overwrites. It appears only on a terminal. */

const BAR_WIDTH = 30;

export function showProgressLine(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r${text}\x1b[K`);
}

export function clearProgressLine(): void {
  showProgressLine('');
}

/** `share` is from 0 to 1. */
export function formatBar(share: number): string {
  return '█'.repeat(Math.round(share * BAR_WIDTH)).padEnd(BAR_WIDTH, '░');
}
