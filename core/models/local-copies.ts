import type { Outbox } from '../kernel/envelope.ts';
import type { Node } from './node.ts';
import type { Ref } from '../kernel/shape.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { chunkBytesAt, countOnPage, MAX_PAGE, type ModelEntry } from '../schema/model-documents.ts';
import { hashOfPage } from './hashes.ts';
import { entryOf, keysInOrder, type Held, type ModelHost } from './model-state.ts';
import { heldKey, modelRecordOf, type HeldRecord, type ModelRecord } from '../schema/model-record.ts';
import { storeModels } from './model-store.ts';

/** What lies on a node's disk of versions, and how it hands it out (R7.2-1). */

export function isWhole(host: ModelHost, id: string): boolean {
  return host.held.get(id)?.isWhole === true;
}

export function refOfChunk(entry: ModelEntry, page: number, place: number, hash: string): Ref {
  return { hash, sizeBytes: chunkBytesAt(entry, page * MAX_PAGE + place), keyId: 0 };
}

/** Every chunk of a version that is here as a whole. */
export function chunksOf(host: ModelHost, id: string): Ref[] {
  const entry = entryOf(host, id);
  const held = host.held.get(id);
  if (entry === null || held === undefined) return [];
  return held.pages.flatMap((page, i) =>
    (page?.hashes.hashes ?? []).map((hash, place) => refOfChunk(entry, i, place, hash)),
  );
}

/** Where there is nothing yet of a version, there is room for all of it. */
export function openHeld(host: ModelHost, id: string, entry: ModelEntry): Held {
  let held = host.held.get(id);
  if (held === undefined) {
    held = { pages: entry.pages.map(() => null), isWhole: false };
    host.held.set(id, held);
  }
  return held;
}

/** Takes a list of chunks for true if it hashes to what the publisher has signed. */
export function takePage(
  node: Node,
  held: Held,
  entry: ModelEntry,
  page: number,
  hashes: readonly string[],
): boolean {
  const list = { hashes: hashes as string[] };
  if (page >= entry.pages.length || hashes.length !== countOnPage(entry, page)) return false;
  if (hashOfPage(node.pure, list) !== entry.pages[page]) return false;
  held.pages[page] = { hashes: list, have: hashes.map(() => false), count: 0 };
  return true;
}

/** Whether the last chunk has come. */
export function completes(held: Held): boolean {
  return held.pages.every((page) => page !== null && page.count === page.hashes.hashes.length);
}

/** Writes down a list of chunks with those of them that are here; returns the number of the STORE. */
export function storePage(
  node: Node,
  out: Outbox,
  entry: ModelEntry,
  id: string,
  held: Held,
  page: number,
): number {
  const { hashes, have } = held.pages[page]!;
  const chunks = hashes.hashes.flatMap((hash, place) =>
    have[place] ? [refOfChunk(entry, page, place, hash)] : [],
  );
  const record: HeldRecord = { id, page, hashes, chunks };
  return storeModels(node, out, [{ key: heldKey(id, page), record: modelRecordOf({ held: record }) }]);
}

/** What the disk has kept of a version; what does not fit its entry is left out when that is known. */
export function restoreHeld(host: ModelHost, { id, page, hashes, chunks }: HeldRecord): void {
  let held = host.held.get(id);
  if (held === undefined) host.held.set(id, (held = { pages: [], isWhole: false }));
  while (held.pages.length <= page) held.pages.push(null);
  const kept = new Set(chunks.map(({ hash }) => hash));
  const have = hashes.hashes.map((hash) => kept.has(hash));
  held.pages[page] = { hashes, have, count: have.filter((one) => one).length };
}

/** Looks at what was restored: what hashes to nothing that a publisher has signed is not taken for a model. */
export function checkRestored(node: Node, host: ModelHost): void {
  for (const id of keysInOrder(host.held)) {
    const held = host.held.get(id)!;
    const entry = entryOf(host, id);
    if (entry === null) {
      host.held.delete(id);
      continue;
    }
    while (held.pages.length < entry.pages.length) held.pages.push(null);
    held.pages.length = entry.pages.length;
    held.pages.forEach((page, i) => {
      if (page !== null && hashOfPage(node.pure, page.hashes) !== entry.pages[i]) held.pages[i] = null;
    });
    held.isWhole = completes(held);
  }
}

/** Erases a copy, or what there is of one. */
export function eraseHeld(node: Node, host: ModelHost, out: Outbox, id: string): void {
  const held = host.held.get(id);
  if (held === undefined) return;
  const records = held.pages.map((_, page): { key: string; record: ModelRecord | null } => ({
    key: heldKey(id, page),
    record: null,
  }));
  host.held.delete(id);
  // A bridge that computes may be fetching for others what it has left behind itself: it begins anew.
  if (host.pull?.id === id) host.pull = null;
  storeModels(node, out, records);
}

/** What lies here of models, whole or not, and is on its way. */
export function heldBytes(host: ModelHost): number {
  let bytes = 0;
  for (const id of host.held.keys()) bytes += entryOf(host, id)?.sizeBytes ?? 0;
  return bytes;
}

/** Whether this node may have a copy. */
export function isAllowedHere(node: Node, entry: ModelEntry): boolean {
  return isRegionAllowed(entry.regions, node.config.manifest.region);
}
