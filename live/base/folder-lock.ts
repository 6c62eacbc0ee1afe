import { resolve } from 'node:path';
import { makeFolderDurably } from './durable-file.ts';
import { holdLock } from './lock.ts';

/**
 * Creates a folder if needed, locks it for this process, and returns the unlock function. Throws if a running process
 * holds the lock. Two federations in one folder would share keys and boot counters.
 */
export function lockFolder(folder: string, watchMs?: number): () => void {
  makeFolderDurably(folder);
  const held = holdLock(resolve(folder, 'lock'), watchMs);
  if (typeof held === 'string') throw new Error(`${folder} is in use by ${held}`);
  return held;
}
