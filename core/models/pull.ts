import type { Now } from '../kernel/time.ts';
import { type ModelEntry, MAX_PAGE } from '../schema/model-documents.ts';
import { openLocalCopy } from './local-copies.ts';
import type { ModelHost, Pull, Wanted } from './model-state.ts';

/**
 * Starts downloading a version from several holders: pages of chunk hashes, then the chunks (R7.2-1). Each item is
 * verified and stored before another is requested, so a crash loses at most `pullInFlight` chunks.
 */
export function startPull(host: ModelHost, now: Now, id: string, entry: ModelEntry, tries: number): void {
  openLocalCopy(host, id, entry);
  host.pull = { id, holders: [], wanted: [], nextAskUs: now.monoUs, restUntilUs: 0, tries };
}

/** Abandons a pull. The stored chunks remain, so a later pull resumes from them. */
export function stopPull(host: ModelHost): void {
  const { pull } = host;
  host.pull = null;
  if (pull === null || host.held.get(pull.id)?.isWhole !== false) return;
  // The replies to these STOREs will be ignored, so mark their chunks as missing. Otherwise the copy could never
  // complete.
  for (const one of pull.wanted) if (one.storing !== 0) forget(host, pull, one);
}

/** Marks a chunk or page as missing, because its write was not confirmed. */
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
