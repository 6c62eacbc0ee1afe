import type { Node, Step } from './node.ts';
import type { Ref } from '../kernel/shape.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { chunkBytesAt, countOnPage, MAX_PAGE, type ModelEntry } from '../schema/model-documents.ts';
import { hashOfPage } from './hashes.ts';
import { entryOf, keysInOrder, type LocalCopy, type ModelHost } from './model-state.ts';
import { heldKey, modelRecordOf, type HeldRecord, type ModelRecord } from '../schema/model-record.ts';
import { storeModels } from './model-store.ts';

export function hasCompleteCopy(host: ModelHost, id: string): boolean {
  return host.held.get(id)?.isWhole === true;
}

export function refOfChunk(entry: ModelEntry, page: number, place: number, hash: string): Ref {
  return { hash, sizeBytes: chunkBytesAt(entry, page * MAX_PAGE + place), keyId: 0 };
}

export function chunksOf(host: ModelHost, id: string): Ref[] {
  const entry = entryOf(host, id);
  const held = host.held.get(id);
  if (entry === null || held === undefined) return [];
  return held.pages.flatMap((page, i) =>
    (page?.hashes.hashes ?? []).map((hash, place) => refOfChunk(entry, i, place, hash)),
  );
}

/** Returns the local copy of a version, creating an empty one if needed. Its full size counts against the disk quota. */
export function openLocalCopy(host: ModelHost, id: string, entry: ModelEntry): LocalCopy {
  let held = host.held.get(id);
  if (held === undefined) {
    held = { pages: entry.pages.map(() => null), isWhole: false, verification: null };
    host.held.set(id, held);
  }
  return held;
}

/** Accepts a page of chunk hashes if it matches the hash that the publisher signed. */
export function takePage(
  node: Node,
  held: LocalCopy,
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

export function hasAllChunks(held: LocalCopy): boolean {
  return held.pages.every((page) => page !== null && page.count === page.hashes.hashes.length);
}

/** Writes a page and its received chunks to disk. Returns the sequence number of the STORE. */
export function storePage(step: Step, entry: ModelEntry, id: string, held: LocalCopy, page: number): number {
  const { hashes, have } = held.pages[page]!;
  const chunks = hashes.hashes.flatMap((hash, place) =>
    have[place] ? [refOfChunk(entry, page, place, hash)] : [],
  );
  const record: HeldRecord = { id, page, hashes, chunks };
  return storeModels(step, [{ key: heldKey(id, page), record: modelRecordOf({ held: record }) }]);
}

/** Restores a page from disk. `checkRestored` validates it later, once the entries are known. */
export function restoreLocalCopy(host: ModelHost, { id, page, hashes, chunks }: HeldRecord): void {
  let held = host.held.get(id);
  if (held === undefined) host.held.set(id, (held = { pages: [], isWhole: false, verification: null }));
  while (held.pages.length <= page) held.pages.push(null);
  const kept = new Set(chunks.map(({ hash }) => hash));
  const have = hashes.hashes.map((hash) => kept.has(hash));
  held.pages[page] = { hashes, have, count: have.filter((one) => one).length };
}

/** Discards restored pages that do not match an entry signed by a publisher. */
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
    held.isWhole = hasAllChunks(held);
  }
}

export function deleteLocalCopy(step: Step, host: ModelHost, id: string): void {
  const held = host.held.get(id);
  if (held === undefined) return;
  const records = held.pages.map((_, page): { key: string; record: ModelRecord | null } => ({
    key: heldKey(id, page),
    record: null,
  }));
  host.held.delete(id);
  // A node that is both bridge and compute node may be downloading this version to relay it. Restart that download.
  if (host.pull?.id === id) host.pull = null;
  storeModels(step, records);
}

/** Returns the disk space reserved for models. A partial copy counts at its full size. */
export function heldBytes(host: ModelHost): number {
  let bytes = 0;
  for (const id of host.held.keys()) bytes += entryOf(host, id)?.sizeBytes ?? 0;
  return bytes;
}

export function isAllowedHere(node: Node, entry: ModelEntry): boolean {
  return isRegionAllowed(entry.regions, node.config.manifest.region);
}
