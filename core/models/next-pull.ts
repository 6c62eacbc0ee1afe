import type { Node, Step } from './node.ts';
import { deleteLocalCopy, heldBytes } from './local-copies.ts';
import { hasRunningJob, isLoaded } from './loading.ts';
import { nameVersion, noteCopyDeleted } from './model-notes.ts';
import { entryOf, keysInOrder, LOADING, type LocalCopy, type ModelHost, type Pull } from './model-state.ts';
import { startPull, stopPull } from './pull.ts';
import { because } from '../wording/reason.ts';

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
  if ([...host.currents.values()].some(({ isTrial }) => isTrial)) return false;
  if ([...host.held.keys()].some((other) => host.passing.has(other) || isObsolete(host, other))) return false;
  return !fitsOnDisk(node, host, id, fallbackCopies(host, id));
}

/** Returns true if a version fits on the disk once the local copies in `deleted` are gone. */
export function fitsOnDisk(
  node: Node,
  host: ModelHost,
  id: string,
  deleted: readonly string[] = [],
): boolean {
  let bytes = heldBytes(host) + (host.held.has(id) ? 0 : entryOf(host, id)!.sizeBytes);
  for (const other of deleted) bytes -= entryOf(host, other)!.sizeBytes;
  return bytes <= node.config.modelDiskBytes;
}

/** Deletes obsolete versions, and then fallback copies, until this one fits on the disk. Returns false if it does not fit. */
function makeRoom(step: Step, host: ModelHost, id: string, due: readonly string[]): boolean {
  const { node } = step;
  for (const other of keysInOrder(host.held)) {
    if (fitsOnDisk(node, host, id)) return true;
    if (!due.includes(other) && isObsolete(host, other)) deleteLocalCopy(step, host, other);
  }
  const spare = fallbackCopies(host, id).filter(
    (other) => !due.includes(other) && !isServing(node, host, other),
  );
  if (!fitsOnDisk(node, host, id, spare)) return false;
  for (const other of spare) {
    if (fitsOnDisk(node, host, id)) break;
    const { name } = entryOf(host, other)!;
    noteCopyDeleted(
      step,
      host,
      name,
      other,
      because('space-needed', nameVersion(host, id), entryOf(host, id)!.name),
    );
    deleteLocalCopy(step, host, other);
    const current = host.currents.get(name)!;
    if (current.previous === other) current.previous = '';
  }
  return true;
}

/**
 * Returns the copies that this node keeps only as a fallback, and gives up to make room for the version `wanted`: the
 * version that a model ran before, and a release that this node skipped. A trial keeps its fallback. The node runs
 * another version of each of these models, so no region loses its last copy (R7.2-1).
 */
function fallbackCopies(host: ModelHost, wanted: string): string[] {
  return keysInOrder(host.held).filter((id) => {
    const { name } = entryOf(host, id)!;
    const current = host.currents.get(name);
    if (current === undefined || current.id === '' || current.id === id || current.isTrial) return false;
    const pointer = host.registry.channels.get(name);
    const isSkipped = pointer?.id === wanted && pointer.previous === id;
    return id !== wanted && (current.previous === id || isSkipped) && !isReserved(host, id);
  });
}

/** Returns true if an earlier version has jobs, or stands in for a successor that is loading or has failed to load. */
function isServing(node: Node, host: ModelHost, id: string): boolean {
  const successor = host.currents.get(entryOf(host, id)!.name)!.id;
  const isLoading = host.loads.some((load) => load.id === successor && load.state === LOADING);
  return hasRunningJob(node, id) || (isLoaded(host, id) && (isLoading || host.setbacks.has(successor)));
}

/** Returns true if a relay, an upload, a removal or another node depends on this copy. */
function isReserved({ passing, kept, stocking, removal }: ModelHost, id: string): boolean {
  return passing.has(id) || kept.has(id) || removal?.id === id || stocking.some((one) => one.id === id);
}

/** Returns true if a local copy is of a superseded version and is not needed for anything. */
function isObsolete(host: ModelHost, id: string): boolean {
  const { registry, held, currents } = host;
  const entry = registry.entries.get(id);
  const pointer = entry && registry.channels.get(entry.name);
  const pointed = pointer && registry.entries.get(pointer.id);
  if (entry === undefined || pointed === undefined || entry === pointed) return false;
  // Keep an uploaded version that is newer than the stable one, because it will probably be released next.
  if (entry.version >= pointed.version && !isInterruptedPull(held.get(id)!)) return false;
  if (pointer!.previous === id || isReserved(host, id)) return false;
  return [...currents.values()].every((current) => current.id !== id && current.previous !== id);
}

/** Returns true if the copy comes from an interrupted pull. Uploads always consist of complete pages. */
function isInterruptedPull({ pages }: LocalCopy): boolean {
  return (
    pages.every((page) => page === null) ||
    pages.some((page) => page !== null && page.count < page.have.length)
  );
}
