import type { Node, Step } from './node.ts';
import { deleteLocalCopy, heldBytes } from './local-copies.ts';
import { entryOf, keysInOrder, type LocalCopy, type ModelHost, type Pull } from './model-state.ts';
import { startPull, stopPull } from './pull.ts';

/**
 * Chooses which one of the `due` versions to download. A download that finds no source gives way to the next, and one
 * whose version is no longer due is abandoned. `withinUs` is the time until the next call.
 */
export function choosePull(step: Step, host: ModelHost, due: readonly string[], withinUs: number): void {
  const { pull } = host;
  const at = pull === null ? -1 : due.indexOf(pull.id);
  const isStuck = pull !== null && due.length > 1 && isPullStalled(pull, step.now.monoUs + withinUs);
  if (at >= 0 && !isStuck) return;
  stopPull(host);
  // Carry the backoff over, so that rotating between unavailable versions does not increase the query rate.
  const tries = pull !== null && at >= 0 ? pull.tries : 0;
  for (let i = 1; i <= due.length; i++) {
    const id = due[(at + i) % due.length];
    if (!makeRoom(step, host, id, due)) continue;
    startPull(host, step.now, id, entryOf(host, id)!, tries);
    return;
  }
}

/** Returns true if two searches, one including bridges, found no holder, and the next search is due by `untilUs`. */
export function isPullStalled({ holders, wanted, tries, restUntilUs }: Pull, untilUs: number): boolean {
  return (
    tries > 1 && holders.length === 0 && wanted.length === 0 && restUntilUs > 0 && restUntilUs <= untilUs
  );
}

/** Returns true if a version does not fit on the disk and no pending operation could free space. */
export function lacksDiskSpace(node: Node, host: ModelHost, id: string): boolean {
  const entry = entryOf(host, id);
  if (entry === null || host.held.has(id) || host.pull !== null || host.removal !== null) return false;
  // A previous version is deleted only once another one runs, so it frees no space for a first installation.
  if ([...host.currents.values()].some((one) => one.isTrial || (one.previous !== '' && one.id !== '')))
    return false;
  if (host.passing.size > 0 || [...host.held.keys()].some((other) => isObsolete(host, other))) return false;
  return heldBytes(host) + entry.sizeBytes > node.config.modelDiskBytes;
}

/** Deletes obsolete versions until this one fits on the disk. Returns false if it still does not fit. */
function makeRoom(step: Step, host: ModelHost, id: string, due: readonly string[]): boolean {
  const neededBytes = host.held.has(id) ? 0 : entryOf(host, id)!.sizeBytes;
  const isRoom = (): boolean => heldBytes(host) + neededBytes <= step.node.config.modelDiskBytes;
  for (const other of keysInOrder(host.held)) {
    if (isRoom()) return true;
    if (!due.includes(other) && isObsolete(host, other)) deleteLocalCopy(step, host, other);
  }
  return isRoom();
}

/** Returns true if a local copy is of a superseded version and is not needed for anything. */
function isObsolete(
  { registry, held, currents, passing, kept, stocking, removal }: ModelHost,
  id: string,
): boolean {
  const entry = registry.entries.get(id);
  const pointer = entry && registry.channels.get(entry.name);
  const pointed = pointer && registry.entries.get(pointer.id);
  if (entry === undefined || pointed === undefined || entry === pointed) return false;
  // Keep an uploaded version that is newer than the stable one, because it will probably be released next.
  if (entry.version >= pointed.version && !isInterruptedPull(held.get(id)!)) return false;
  if (pointer!.previous === id || passing.has(id) || kept.has(id) || removal?.id === id) return false;
  if (stocking.some((one) => one.id === id)) return false;
  return [...currents.values()].every((current) => current.id !== id && current.previous !== id);
}

/** Returns true if the copy comes from an interrupted pull. Uploads always consist of complete pages. */
function isInterruptedPull({ pages }: LocalCopy): boolean {
  return (
    pages.every((page) => page === null) ||
    pages.some((page) => page !== null && page.count < page.have.length)
  );
}
