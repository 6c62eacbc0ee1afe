/** A line of progress on standard error, which each update overwrites. It appears only on a terminal. */
import type { World } from '../../sim/world/world.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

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

/** Shows how far a simulation is. After a few seconds, it also estimates the time left. */
export function showRunProgress({ nowUs, scenario, users }: World, spentMs: number): void {
  const share = Math.min(1, nowUs / scenario.durationUs);
  const percent = String(Math.floor(share * 100)).padStart(3);
  const leftS = Math.ceil((spentMs * (1 - share)) / share / 1_000);
  const left = leftS < 100 ? `${leftS} s` : `${Math.round(leftS / 60)} min`;
  const estimate = spentMs > 3_000 && share > 0 ? `, about ${left} left` : '';
  showProgressLine(`${formatBar(share)} ${percent} %  ${formatNumber(users.sent)} requests${estimate}`);
}
