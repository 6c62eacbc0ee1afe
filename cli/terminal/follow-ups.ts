/** Work that a command leaves for its end, and that is needed only if the command has changed something. */
import type { Command } from 'commander';
import { countAcceptedWrites } from '../../live/base/call-outcome.ts';

const pending = new Map<string, () => Promise<unknown>>();
const seen = new Set<string>();

/** Returns true at the first call with this text during a command, so that a follow-up does not repeat a warning. */
export function isFirstInCommand(text: string): boolean {
  const isFirst = !seen.has(text);
  seen.add(text);
  return isFirst;
}

/** Runs `work` after the command, if a node has accepted a write by then. Later work replaces that with the same key. */
export function afterWrites(key: string, work: () => Promise<unknown>): void {
  pending.set(key, work);
}

export function runFollowUps(root: Command): void {
  let writesBefore = 0;
  root.hook('preAction', () => {
    pending.clear();
    seen.clear();
    writesBefore = countAcceptedWrites();
  });
  // Returns a promise only if there is work, so that `parse` otherwise stays synchronous.
  root.hook('postAction', () =>
    pending.size > 0 && countAcceptedWrites() > writesBefore ? runPending() : undefined,
  );
}

async function runPending(): Promise<void> {
  for (const work of pending.values()) await work();
}
