/**
 * Reads the usage database's file without LMDB, which trusts its pages and can kill the process if one is damaged.
 * The offsets are those of MDB_page, MDB_meta, MDB_db and MDB_node in LMDB's mdb.c, on 64-bit little-endian machines.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { readAt } from './damaged-reads.ts';
import { decodeRow, isIntactRow } from './usage-database.ts';

export const IS_LAYOUT_KNOWN = process.arch === 'x64' || process.arch === 'arm64';

const PAGE = { number: 0, commit: 8, flags: 18, lower: 20, upper: 22, body: 24 };
const META = { magic: 24, pageBytes: 48, freeTree: 48, mainTree: 96, lastPage: 144, commit: 152, end: 160 };
const TREE = { depth: 6, entries: 32, root: 40 };
const NODE = { flags: 4, keyBytes: 6, key: 8 };
const MAGIC = 0xbeefc0de;
const BRANCH = 1;
const LEAF = 2;
const TYPE_BITS = 0x6f;
/** A node flag: the value is stored in overflow pages. */
const BIG_DATA = 1;
const PAGE_SIZES = [4_096, 8_192, 16_384, 32_768, 65_536];
const MAX_VALUE_BYTES = 1 << 20;
const MAX_DEPTH = 32;

interface Subtree {
  readonly page: number;
  readonly depth: number;
  /** The keys must be at least `low`, and below `high`. */
  readonly low: Buffer | null;
  readonly high: Buffer | null;
}

/** Methods throw RangeError on damage, as reading outside a buffer does. */
export class UsagePages {
  private readonly file: number;
  private readonly pageBytes: number;

  constructor(path: string) {
    this.file = openSync(path, 'r');
    // Each page starts with its number, which reveals the page size even if the header is lost.
    const fits = (size: number): boolean =>
      [1, 2, 3, 4].some((page) => longAt(readAt(this.file, page * size, PAGE.body), PAGE.number) === page);
    this.pageBytes = PAGE_SIZES.find(fits) ?? PAGE_SIZES[0]!;
  }

  close(): void {
    closeSync(this.file);
  }

  /** The number of the latest transaction, or 0 if the header is lost. */
  get commits(): number {
    return longAt(this.readMetas()[0]!, META.commit);
  }

  /** Checks every page in use and every row, and yields after each page. No writer may reuse pages meanwhile. */
  *check(): Generator<void> {
    const metas = this.readMetas();
    for (const one of metas)
      demand(one.readUInt32LE(META.magic) === MAGIC && one.readUInt32LE(META.pageBytes) === this.pageBytes);
    const meta = metas[0]!;
    for (const tree of [META.mainTree, META.freeTree]) {
      const depth = meta.readUInt16LE(tree + TREE.depth);
      const root = { page: longAt(meta, tree + TREE.root), depth, low: null, high: null };
      demand(depth < MAX_DEPTH);
      const entries =
        depth === 0 ? 0 : yield* this.checkTree(root, longAt(meta, META.lastPage), tree === META.mainTree);
      demand(entries === longAt(meta, tree + TREE.entries));
    }
  }

  /** Yields the intact rows of all pages, oldest first. It includes freed pages, which may have a copy of a lost row. */
  *rescue(): Generator<{ readonly key: string; readonly value: string }> {
    const leaves: { readonly page: number; readonly commit: number }[] = [];
    const { size } = fstatSync(this.file);
    for (let page = 2; page * this.pageBytes < size; page++)
      leaves.push({ page, commit: longAt(this.readPage(page, PAGE.body), PAGE.commit) });
    for (const { page } of leaves.sort((left, right) => left.commit - right.commit)) {
      const bytes = this.readPage(page);
      // The page's own index may be lost, so try every aligned offset. The checksum identifies the real rows.
      for (let at = PAGE.body; at + NODE.key < bytes.length; at += 2) {
        if (bytes.readUInt16LE(at + NODE.flags) > BIG_DATA || bytes.readUInt16LE(at + NODE.keyBytes) === 0)
          continue;
        const node = bytes.subarray(at);
        const row = this.rowOf(node);
        if (row !== null) yield { key: keyOf(node).toString(), value: decodeRow(keyOf(node), row) };
      }
    }
  }

  /** Returns the number of entries. The tree of free pages has neither checksums nor keys in byte order. */
  private *checkTree(
    { page, depth, low, high }: Subtree,
    lastPage: number,
    hasRows: boolean,
  ): Generator<void, number> {
    demand(page <= lastPage);
    const bytes = this.readPage(page);
    demand(longAt(bytes, PAGE.number) === page);
    demand((bytes.readUInt16LE(PAGE.flags) & TYPE_BITS) === (depth === 1 ? LEAF : BRANCH));
    const nodes = Array.from({ length: bytes.readUInt16LE(PAGE.lower) / 2 }, (_, i) => {
      const at = bytes.readUInt16LE(PAGE.body + 2 * i);
      demand(at >= bytes.readUInt16LE(PAGE.upper));
      return bytes.subarray(PAGE.body + at);
    });
    const keys = nodes.map(keyOf);
    yield;
    let entries = depth === 1 ? nodes.length : 0;
    for (const [i, node] of nodes.entries()) {
      const next = keys[i + 1] ?? high;
      if (depth > 1) {
        const child = {
          page: node.readUIntLE(0, 6),
          depth: depth - 1,
          low: i === 0 ? low : keys[i]!,
          high: next,
        };
        entries += yield* this.checkTree(child, lastPage, hasRows);
      } else if (hasRows) {
        demand((low === null || low.compare(keys[i]!) <= 0) && (next === null || next.compare(keys[i]!) > 0));
        demand(this.rowOf(node) !== null);
      }
    }
    return entries;
  }

  /** Returns a leaf node's value, or null if it is damaged. */
  private rowOf(node: Buffer): Buffer | null {
    const key = keyOf(node);
    const flags = node.readUInt16LE(NODE.flags);
    const size = node.readUInt32LE(0);
    let data = node.subarray(NODE.key + key.length);
    if (size > MAX_VALUE_BYTES || flags > BIG_DATA) return null;
    if (flags === BIG_DATA && data.length >= 8)
      data = this.readPage(longAt(data, 0), PAGE.body + size).subarray(PAGE.body);
    const row = data.subarray(0, size);
    return row.length === size && isIntactRow(key, row) ? row : null;
  }

  /** Returns both headers, the newer one first. */
  private readMetas(): Buffer[] {
    return [0, 1]
      .map((page) => this.readPage(page, META.end))
      .sort((left, right) => longAt(right, META.commit) - longAt(left, META.commit));
  }

  private readPage(page: number, length = this.pageBytes): Buffer {
    const position = page * this.pageBytes;
    return Number.isSafeInteger(position) ? readAt(this.file, position, length) : Buffer.alloc(length);
  }
}

function keyOf(node: Buffer): Buffer {
  return node.subarray(NODE.key, NODE.key + node.readUInt16LE(NODE.keyBytes));
}

function longAt(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}

function demand(isIntact: boolean): void {
  if (!isIntact) throw new RangeError('damaged page');
}
