/** Stores the blobs of models and agents, one file per hash. A file is deleted with its last reference. */
import { existsSync, readdirSync, readFileSync, statSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { diskRecordShape, type DiskRecord } from '../../core/schema/disk-records.ts';
import { MAX_PAGE } from '../../core/schema/model-documents.ts';
import { visitRefs, type Ref, type Shape } from '../../core/kernel/shape.ts';
import { isContentOf } from './contents.ts';
import { isFull, makeFolderDurably, writeDurably } from '../base/durable-file.ts';
import { MOUNT_ENTRY } from './stored-format.ts';

const HASH = /^[0-9a-f]{64}$/;
/** Limits on the number and idle time of files that no record refers to yet. */
const MAX_UNREFERENCED = 512;
const UNREFERENCED_MS = 10 * 60_000;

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

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Writes a blob durably unless it is already stored. Throws file system errors. */
  write(content: Ref, bytes: Uint8Array): void {
    if (!HASH.test(content.hash))
      throw new Error(`a content name must be a SHA-256 hash, found ${content.hash}`);
    const path = join(this.folder, content.hash);
    if (existsSync(path)) return;
    makeFolderDurably(this.folder, 0o700);
    writeDurably(path, bytes, 0o600);
  }

  /** Returns true if a disk record refers to the blob. */
  has(hash: string): boolean {
    return this.counts.has(hash);
  }

  /** Returns true if a file of the right size exists. Its hash is checked only on reading. */
  lies({ hash, sizeBytes }: Ref): boolean {
    if (!HASH.test(hash)) return false;
    return statSync(join(this.folder, hash), { throwIfNoEntry: false })?.size === sizeBytes;
  }

  /**
   * Stores verified bytes before any record refers to them. Returns false if too many are waiting or the disk is full.
   * A chunk from a `publisher` postpones the expiry of that publisher's earlier chunks.
   */
  adopt(content: Ref, bytes: Uint8Array, publisher?: string): boolean {
    const beforeMs = performance.now() - UNREFERENCED_MS;
    for (const [hash, { sinceMs }] of this.unnamed) {
      if (sinceMs >= beforeMs) continue;
      this.unnamed.delete(hash);
      this.erase(hash);
    }
    const isStored = this.storeUnreferenced(content, bytes);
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

  private storeUnreferenced(content: Ref, bytes: Uint8Array): boolean {
    if (this.lies(content)) return true;
    if (this.unnamed.size >= MAX_UNREFERENCED) return false;
    try {
      this.write(content, bytes);
    } catch (error) {
      if (!isFull(error)) throw error;
      return false;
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
      if (bytes.length === content.sizeBytes) this.erase(content.hash);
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

  /** Updates the reference counts when a record is replaced. Deletes unreferenced blobs. */
  replace(old: DiskRecord | null, record: DiskRecord | null): void {
    for (const { hash } of refsOf(record)) {
      this.counts.set(hash, (this.counts.get(hash) ?? 0) + 1);
      this.unnamed.delete(hash);
    }
    for (const { hash } of refsOf(old)) {
      const count = (this.counts.get(hash) ?? 0) - 1;
      if (count > 0) this.counts.set(hash, count);
      else {
        this.counts.delete(hash);
        this.erase(hash);
      }
    }
  }

  /** Deletes unreferenced files, which remain after a crash between writing a blob and writing its record. */
  sweep(select = (names: string[]): string[] => names): void {
    if (!existsSync(this.folder)) return;
    for (const name of select(readdirSync(this.folder).filter((name) => !this.counts.has(name))))
      if (name !== MOUNT_ENTRY) this.erase(name);
  }

  private erase(name: string): void {
    const path = join(this.folder, name);
    if (existsSync(path)) unlinkSync(path);
  }
}

export function refsOf(record: DiskRecord | null): Ref[] {
  const found: Ref[] = [];
  if (record !== null) visitRefs(diskRecordShape as Shape, record, (content) => found.push(content));
  return found;
}
