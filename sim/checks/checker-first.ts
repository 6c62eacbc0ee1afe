import { WatcherPair, type Watcher } from '../world/watcher.ts';
import { Checker } from './checker.ts';

/** Notifies a checker and then another watcher. Unlike a plain pair of watchers, it lets `findChecker` recover the checker. */
export class CheckerFirst extends WatcherPair {
  readonly checker: Checker;

  constructor(checker: Checker, other: Watcher) {
    super(checker, other);
    this.checker = checker;
  }
}

/** Returns the checker behind a world's watcher, or null if there is none. */
export function findChecker(watcher: Watcher | null): Checker | null {
  if (watcher instanceof CheckerFirst) return watcher.checker;
  return watcher instanceof Checker ? watcher : null;
}
