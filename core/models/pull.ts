import type { Now } from '../kernel/time.ts';
import { type ModelEntry, MAX_PAGE } from '../schema/model-documents.ts';
import { openHeld } from './local-copies.ts';
import type { ModelHost, Pull, Wanted } from './model-state.ts';

/**
 * A pull (R7.2-1): lists of chunks, then chunks, from several holders, each checked against what the publisher has signed, and
 * each on disk before the next is asked for. So a crash costs at most as many chunks as are on their way at once, which is one
 * unless a parameter says otherwise; and nobody is shown anything of the version before all of it is there.
 */
export function startPull(host: ModelHost, now: Now, id: string, entry: ModelEntry, tries: number): void {
  openHeld(host, id, entry);
  host.pull = { id, holders: [], wanted: [], nextAskUs: now.monoUs, restUntilUs: 0, tries };
}

/** Gives up a pull; what has come stays, and is gone on with. */
export function stopPull(host: ModelHost): void {
  const { pull } = host;
  host.pull = null;
  if (pull === null || host.held.get(pull.id)?.isWhole !== false) return;
  // These STOREs are still open and their answers will be ignored, so treat the chunks as missing: the version would
  // never become complete.
  for (const one of pull.wanted) if (one.storing !== 0) forget(host, pull, one);
}

/** What the disk did not keep has not come. */
export function forget(host: ModelHost, pull: Pull, { page, place }: Wanted): void {
  const held = host.held.get(pull.id)!;
  if (place === MAX_PAGE) {
    held.pages[page] = null;
    return;
  }
  const list = held.pages[page];
  if (list === null || !list.have[place]) return;
  list.have[place] = false;
  list.count--;
}
