import type { Now } from '../kernel/time.ts';
import type { Outbox } from '../kernel/envelope.ts';
import type { Node } from './node.ts';
import { eraseHeld, heldBytes } from './local-copies.ts';
import { entryOf, keysInOrder, type Held, type ModelHost, type Pull } from './model-state.ts';
import { startPull, stopPull } from './pull.ts';

/**
 * Which version is pulled, of all that are to be here. One at a time; one that nobody is found to have lets the others have
 * their turn, and one that is not wanted any more is given up.
 * @param withinUs until this is asked again
 */
export function choosePull(
  node: Node,
  host: ModelHost,
  now: Now,
  out: Outbox,
  due: readonly string[],
  withinUs: number,
): void {
  const { pull } = host;
  const at = pull === null ? -1 : due.indexOf(pull.id);
  const isStuck = pull !== null && due.length > 1 && isInVain(pull, now.monoUs + withinUs);
  if (at >= 0 && !isStuck) return;
  stopPull(host);
  // A node that finds holders for none of several versions does not ask more often than for one.
  const tries = pull !== null && at >= 0 ? pull.tries : 0;
  for (let i = 1; i <= due.length; i++) {
    const id = due[(at + i) % due.length];
    if (!makeRoom(node, host, out, id, due)) continue;
    startPull(host, now, id, entryOf(host, id)!, tries);
    return;
  }
}

/** Whether holders have been looked for twice, the bridges among them, and would be looked for again before `untilUs`. */
export function isInVain({ holders, wanted, tries, restUntilUs }: Pull, untilUs: number): boolean {
  return (
    tries > 1 && holders.length === 0 && wanted.length === 0 && restUntilUs > 0 && restUntilUs <= untilUs
  );
}

/** Whether a version has no room beside those that stay, and nothing is under way after which there may be some. */
export function isCrowdedOut(node: Node, host: ModelHost, id: string): boolean {
  const entry = entryOf(host, id);
  if (entry === null || host.held.has(id) || host.pull !== null || host.removal !== null) return false;
  if ([...host.currents.values()].some(({ isTrial, previous }) => isTrial || previous !== '')) return false;
  if (host.passing.size > 0 || [...host.held.keys()].some((other) => isLeftOver(host, other))) return false;
  return heldBytes(host) + entry.sizeBytes > node.config.modelDiskBytes;
}

/** Whether there is room on the disk for a version, once what nobody is to run any more has made way. */
function makeRoom(node: Node, host: ModelHost, out: Outbox, id: string, due: readonly string[]): boolean {
  const neededBytes = host.held.has(id) ? 0 : entryOf(host, id)!.sizeBytes;
  const isRoom = (): boolean => heldBytes(host) + neededBytes <= node.config.modelDiskBytes;
  for (const other of keysInOrder(host.held)) {
    if (isRoom()) return true;
    if (!due.includes(other) && isLeftOver(host, other)) eraseHeld(node, host, out, other);
  }
  return isRoom();
}

/** Whether a copy, or what there is of one, is of a version that the publisher has left behind, and serves nobody. */
function isLeftOver(
  { registry, held, currents, passing, kept, stocking, removal }: ModelHost,
  id: string,
): boolean {
  const entry = registry.entries.get(id);
  const pointer = entry && registry.channels.get(entry.name);
  const pointed = pointer && registry.entries.get(pointer.id);
  if (entry === undefined || pointed === undefined || entry === pointed) return false;
  // A version newer than the current one was probably brought to become the next.
  if (entry.version >= pointed.version && !isBrokenOff(held.get(id)!)) return false;
  if (pointer!.previous === id || passing.has(id) || kept.has(id) || removal?.id === id) return false;
  if (stocking.some((one) => one.id === id)) return false;
  return [...currents.values()].every((current) => current.id !== id && current.previous !== id);
}

/** Whether it is what a pull has left: publishers bring whole lists of chunks. */
function isBrokenOff({ pages }: Held): boolean {
  return (
    pages.every((page) => page === null) ||
    pages.some((page) => page !== null && page.count < page.have.length)
  );
}
