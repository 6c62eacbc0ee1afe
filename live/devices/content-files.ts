/** Stores the blobs of models and agents, one file per hash. A file is deleted with its last reference. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { diskRecordShape, type DiskRecord } from '../../core/schema/disk-records.ts';
import { MAX_PAGE } from '../../core/schema/model-documents.ts';
import { visitRefs, type Ref, type Shape } from '../../core/kernel/shape.ts';
import { isContentOf } from './contents.ts';
import { isFull, makeFolderDurably, writeDurably } from '../base/durable-file.ts';
import { onDiskThread } from './disk-thread.ts';
import { MOUNT_ENTRY } from './stored-format.ts';

const HASH = /^[0-9a-f]{64}$/;
/** Limits on the number and idle time of files that no record refers to yet. */
const MAX_UNREFERENCED = 512;
const UNREFERENCED_MS = 10 * 60_000;
/** Arriving blobs are refused while this much waits in memory for a slow disk. */
const MAX_ADOPTING_BYTES = 64 * 1024 * 1024;

interface Unreferenced {
  /** The arrival time of the file, or of a later chunk from one of its publishers. */
  sinceMs: number;
  readonly publishers: Set<string>;
}

export class ContentFiles {
  private readonly folder: string;
  private readonly counts = new Map<string, number>();
  /** The unreferenced files, in the order in which they were last sent. */
  private readonly unnamed = new Map<string, Unreferenced>();
  /** The blobs of each STORE in progress, which must not be erased before its record refers to them. */
  private readonly holds = new Set<ReadonlySet<string>>();
  /** The held blobs that would otherwise have been erased. */
  private readonly spared = new Set<string>();
  /** The latest unfinished erasure of each file. */
  private readonly erasing = new Map<string, Promise<void>>();
  private readonly adopting = { count: 0, bytes: 0 };

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Writes a blob durably unless it is already stored. Rejects with file system errors. */
  async write(content: Ref, bytes: Uint8Array): Promise<void> {
    if (!HASH.test(content.hash))
      throw new Error(`a content name must be a SHA-256 hash, found ${content.hash}`);
    await onDiskThread('writeContentFile', join(this.folder, content.hash), bytes);
  }

  /** Keeps the blobs' files until `act` has ended, even if their last record is replaced or they expire meanwhile. */
  async hold<T>(blobs: readonly Ref[], act: () => Promise<T>): Promise<T> {
    const hashes = new Set(blobs.map(({ hash }) => hash));
    if (hashes.size === 0) return act();
    this.holds.add(hashes);
    try {
      return await act();
    } finally {
      this.holds.delete(hashes);
      const unused = [...hashes].filter(
        (hash) => this.spared.delete(hash) && !this.counts.has(hash) && !this.unnamed.has(hash),
      );
      await this.eraseUnlessHeld(unused);
    }
  }

  /** Returns true if a disk record refers to the blob. */
  has(hash: string): boolean {
    return this.counts.has(hash);
  }

  /** Returns true if a file of the right size exists. Its hash is checked only on reading. */
  lies({ hash, sizeBytes }: Ref): boolean {
    if (!HASH.test(hash) || this.erasing.has(hash)) return false;
    return statSync(join(this.folder, hash), { throwIfNoEntry: false })?.size === sizeBytes;
  }

  /**
   * Stores verified bytes before any record refers to them. Returns false if too many are waiting or the disk is full.
   * A chunk from a `publisher` postpones the expiry of that publisher's earlier chunks.
   */
  async adopt(content: Ref, bytes: Uint8Array, publisher?: string): Promise<boolean> {
    const beforeMs = performance.now() - UNREFERENCED_MS;
    const expired = [...this.unnamed].flatMap(([hash, { sinceMs }]) => (sinceMs < beforeMs ? hash : []));
    for (const hash of expired) this.unnamed.delete(hash);
    const [, isStored] = await Promise.all([
      this.eraseUnlessHeld(expired),
      this.storeUnreferenced(content, bytes),
    ]);
    if (isStored && publisher !== undefined) this.renewUpload(publisher, content.hash);
    return isStored;
  }

  private renewUpload(publisher: string, hash: string): void {
    const latest = this.unnamed.get(hash);
    if (latest !== undefined) {
      latest.publishers.add(publisher);
      this.unnamed.delete(hash);
      this.unnamed.set(hash, latest);
    }
    const own = [...this.unnamed.values()].filter(({ publishers }) => publishers.has(publisher));
    // An upload has at most one unreferenced page. If the table is full, retries must not keep abandoned uploads in it.
    const renewed = this.unnamed.size < MAX_UNREFERENCED ? own : own.slice(-MAX_PAGE);
    const nowMs = performance.now();
    for (const file of renewed) file.sinceMs = nowMs;
  }

  private async storeUnreferenced(content: Ref, bytes: Uint8Array): Promise<boolean> {
    const { adopting } = this;
    if (this.lies(content)) return true;
    if (this.unnamed.size + adopting.count >= MAX_UNREFERENCED || adopting.bytes >= MAX_ADOPTING_BYTES)
      return false;
    adopting.count++;
    adopting.bytes += bytes.length;
    try {
      await this.write(content, bytes);
    } catch (error) {
      if (!isFull(error)) throw error;
      return false;
    } finally {
      adopting.count--;
      adopting.bytes -= bytes.length;
    }
    if ((this.counts.get(content.hash) ?? 0) === 0)
      this.unnamed.set(content.hash, { sinceMs: performance.now(), publishers: new Set() });
    return true;
  }

  /** Returns the bytes, or undefined if they are missing or do not match the hash. */
  read(content: Ref): Uint8Array | undefined {
    if (!HASH.test(content.hash)) return undefined;
    try {
      const bytes = readFileSync(join(this.folder, content.hash));
      if (isContentOf(content, bytes)) return bytes;
      // The file is corrupt. Delete it so that it can be fetched again.
      if (bytes.length === content.sizeBytes) this.erase(content.hash).catch(() => undefined);
      return undefined;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }

  /** Reads the file in a later turn of the event loop, so that other work runs between the chunks of a model. */
  async verify(content: Ref): Promise<boolean> {
    await new Promise(setImmediate);
    return this.read(content) !== undefined;
  }

  /** Updates the reference counts when records are replaced. Resolves once the unreferenced blobs are deleted. */
  replace(old: readonly (DiskRecord | null)[], records: readonly (DiskRecord | null)[]): Promise<void> {
    for (const { hash } of records.flatMap(refsOf)) {
      this.counts.set(hash, (this.counts.get(hash) ?? 0) + 1);
      this.unnamed.delete(hash);
    }
    const unused: string[] = [];
    for (const { hash } of old.flatMap(refsOf)) {
      const count = (this.counts.get(hash) ?? 0) - 1;
      if (count > 0) this.counts.set(hash, count);
      else {
        this.counts.delete(hash);
        unused.push(hash);
      }
    }
    return this.eraseUnlessHeld(unused);
  }

  /** Deletes unreferenced files, which remain after a crash between writing a blob and writing its record. */
  async sweep(select = (names: string[]): string[] => names): Promise<void> {
    if (!existsSync(this.folder)) return;
    const strays = select(readdirSync(this.folder).filter((name) => !this.counts.has(name)));
    await this.eraseUnlessHeld(strays.filter((name) => name !== MOUNT_ENTRY));
  }

  private async eraseUnlessHeld(names: readonly string[]): Promise<void> {
    const erased: Promise<void>[] = [];
    for (const name of names) {
      if ([...this.holds].some((hashes) => hashes.has(name))) this.spared.add(name);
      else erased.push(this.erase(name));
    }
    await Promise.all(erased);
  }

  private erase(name: string): Promise<void> {
    const erased = onDiskThread('removeFile', join(this.folder, name)).finally(() => {
      if (this.erasing.get(name) === erased) this.erasing.delete(name);
    });
    this.erasing.set(name, erased);
    return erased;
  }
}

/** The blocking part of `ContentFiles.write`. */
export function writeContentFile(path: string, bytes: Uint8Array): void {
  if (existsSync(path)) return;
  makeFolderDurably(dirname(path), 0o700);
  writeDurably(path, bytes, 0o600);
}

export function refsOf(record: DiskRecord | null): Ref[] {
  const found: Ref[] = [];
  if (record !== null) visitRefs(diskRecordShape as Shape, record, (content) => found.push(content));
  return found;
}
