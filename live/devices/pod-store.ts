/**
 * The part of the DISK device that stores pods. Chunks are written, read and erased outside the event loop, and the chunks
 * of many pods share one sync of their folder. The core has at most one STORE with chunks in progress for each pod.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Ref } from '../../core/kernel/shape.ts';
import { DISK_FAILED, DISK_FINE } from '../../core/schema/disk-conditions.ts';
import type { DiskRecord, DiskWrite } from '../../core/schema/disk-records.ts';
import { stagedKey } from '../../core/schema/pod-chunks.ts';
import { metadataKey, podKey, savedCountersKey } from '../../core/schema/pod-records.ts';
import { ChunkFiles, chunkPathOf, isChunkName, type TakePiece } from './chunk-files.ts';
import { refsOf } from './content-files.ts';
import type { Contents } from './contents.ts';
import type { RecordLog } from './record-log.ts';
import { CONTENTS_FOLDER, listChunkFiles } from './stored-format.ts';

const PREFIXES = [podKey, metadataKey, savedCountersKey, stagedKey].map((keyOf) => keyOf(''));

/** Returns the pod that a record's key belongs to, or null. */
export function podOfKey(key: string): string | null {
  const prefix = PREFIXES.find((one) => key.startsWith(one));
  return prefix === undefined ? null : key.slice(prefix.length);
}

export interface PodStoreOptions {
  readonly folder: string;
  readonly contents: Contents;
  /** Appends durably to the log, and rejects with file system errors. */
  readonly append: (writes: readonly DiskWrite[]) => Promise<void>;
  /** Called when a read finds that a chunk is damaged. */
  readonly onDamaged: (pod: string, hash: string) => void;
}

interface Chunk {
  readonly pod: string;
  readonly chunk: Ref;
}

export class PodStore {
  private readonly log: RecordLog;
  private readonly options: PodStoreOptions;
  private readonly files: ChunkFiles;
  /** The latest STORE in progress for each pod. */
  private readonly storing = new Map<string, Promise<unknown>>();
  /** The pod to whose file a blob in memory was last written. */
  private readonly writtenFor = new WeakMap<Uint8Array, string>();
  private isClosed = false;

  constructor(log: RecordLog, options: PodStoreOptions) {
    this.log = log;
    this.options = options;
    this.files = new ChunkFiles(options.folder);
  }

  /** Converts the files of earlier formats. `isStillUsed` says whether a record other than a pod's refers to a hash. */
  adoptShared(isStillUsed: (hash: string) => boolean): void {
    const folder = join(this.options.folder, CONTENTS_FOLDER);
    const names = existsSync(folder) ? readdirSync(folder) : [];
    if (names.every((name) => name.includes('-'))) return;
    const paths = new Set(names.map((name) => `${CONTENTS_FOLDER}/${name}`));
    const users = new Map<string, string[]>();
    for (const pod of this.listPods())
      for (const hash of this.chunksOf(pod).keys())
        if (
          paths.has(`${CONTENTS_FOLDER}/${hash}`) &&
          !paths.has(chunkPathOf(pod, hash)) &&
          isChunkName(pod, hash)
        )
          users.set(hash, [...(users.get(hash) ?? []), pod]);
    for (const [hash, pods] of users) this.files.adoptShared(hash, pods, isStillUsed(hash));
  }

  /** Returns those of the file names in the contents folder that no record of a pod refers to. */
  findStrays(names: readonly string[]): string[] {
    let last = { pod: '', chunks: new Map<string, Ref>() };
    return names.toSorted().filter((name) => {
      const pod = name.slice(0, name.indexOf('-'));
      const hash = name.slice(name.indexOf('-') + 1);
      if (pod !== last.pod) last = { pod, chunks: this.chunksOf(pod) };
      return !last.chunks.has(hash);
    });
  }

  /** Returns the pods that have chunk files to which no record refers. */
  listPodsWithStrays(): string[] {
    return [...listChunkFiles(this.options.folder)].flatMap(([pod, hashes]) => {
      const known = this.chunksOf(pod);
      return [...hashes].every((hash) => known.has(hash)) ? [] : pod;
    });
  }

  /** Resolves to the disk's condition once the records are durable and the files that they replace are erased. Rejects with file system errors. */
  store(writes: readonly DiskWrite[]): Promise<number> {
    const pods = [...new Set(writes.map(({ key }) => podOfKey(key)!))];
    const done = this.write(pods, writes).finally(() => {
      for (const pod of pods) if (this.storing.get(pod) === done) this.storing.delete(pod);
    });
    for (const pod of pods) this.storing.set(pod, done);
    return done;
  }

  /** Returns true if the pod's records refer to the chunk. */
  has(pod: string, { hash, sizeBytes }: Ref): boolean {
    return this.chunksOf(pod).get(hash)?.sizeBytes === sizeBytes;
  }

  /** Reads a chunk's file, even if the bytes are in memory (R6.1-9). */
  async verify(pod: string, chunk: Ref): Promise<boolean> {
    const check = (): Promise<boolean> => this.files.read(pod, chunk, () => undefined);
    if (await check()) return true;
    // A STORE may be repairing or erasing the file, and the core must hear of that first.
    await this.storing.get(pod)?.catch(() => undefined);
    return check();
  }

  /** Passes a chunk to `take`. Returns false if it cannot be read, and reports any damage. */
  async read(pod: string, chunk: Ref, take: TakePiece): Promise<boolean> {
    if (await this.files.read(pod, chunk, take)) return true;
    await this.reportIfDamaged(pod, chunk);
    return false;
  }

  /** Like `read`, but returns the bytes. */
  async readWhole(pod: string, chunk: Ref): Promise<Uint8Array | undefined> {
    const bytes = Buffer.allocUnsafeSlow(chunk.sizeBytes);
    return (await this.read(pod, chunk, (piece, at) => bytes.set(piece, at))) ? bytes : undefined;
  }

  /** Reports the chunks whose files are missing or have the wrong size, which the scrub might take hours to reach. */
  async reportMissing(): Promise<void> {
    for (const pod of this.listPods())
      for (const chunk of this.chunksOf(pod).values())
        if (!this.isClosed && !(await this.files.isPresent(pod, chunk)))
          await this.reportIfDamaged(pod, chunk);
  }

  /** Ends `reportMissing`. */
  close(): void {
    this.isClosed = true;
  }

  private async reportIfDamaged(pod: string, chunk: Ref): Promise<void> {
    if (!(await this.verify(pod, chunk)) && this.chunksOf(pod).has(chunk.hash))
      this.options.onDamaged(pod, chunk.hash);
  }

  private listPods(): Set<string> {
    const records = [...this.log.records.values()].map(({ record }) => record);
    return new Set(records.flatMap(({ pod, podStaged }) => (pod ?? podStaged)?.pod ?? []));
  }

  /** Returns a pod's record as it will be after `writes`. */
  private recordOf(key: string, writes: readonly DiskWrite[] = []): DiskRecord | null {
    return (writes.findLast((write) => write.key === key) ?? this.log.records.get(key))?.record ?? null;
  }

  /** Returns, by hash, the chunks that a pod's records refer to after `writes`. */
  private chunksOf(pod: string, writes: readonly DiskWrite[] = []): Map<string, Ref> {
    const refs = [podKey(pod), stagedKey(pod)].flatMap((key) => refsOf(this.recordOf(key, writes)));
    return new Map(refs.map((chunk) => [chunk.hash, chunk]));
  }

  private async write(pods: readonly string[], writes: readonly DiskWrite[]): Promise<number> {
    const { contents } = this.options;
    const earlier = pods.flatMap((pod) => this.storing.get(pod) ?? []);
    const fresh: (Chunk & { readonly bytes: Uint8Array })[] = [];
    const added: Chunk[] = [];
    const dropped: Chunk[] = [];
    for (const pod of pods) {
      const before = this.chunksOf(pod);
      const after = this.chunksOf(pod, writes);
      const wereRepairs = repairsIn(this.recordOf(stagedKey(pod)));
      const repairs = repairsIn(this.recordOf(stagedKey(pod), writes));
      for (const [hash, chunk] of after) {
        const bytes = contents.getFromMemory(chunk);
        const isNeeded = !before.has(hash) || (repairs.has(hash) && !wereRepairs.has(hash));
        if (isNeeded && (bytes === undefined || !isChunkName(pod, hash))) return DISK_FAILED;
        // Bytes that arrive again replace the file, because it may have been damaged unnoticed.
        if (bytes !== undefined && (isNeeded || repairs.has(hash) || this.writtenFor.get(bytes) !== pod))
          fresh.push({ pod, chunk, bytes });
        if (!before.has(hash)) added.push({ pod, chunk });
      }
      for (const [hash, chunk] of before) if (!after.has(hash)) dropped.push({ pod, chunk });
    }

    const release = contents.pods.hold(fresh.map(({ chunk }) => chunk));
    try {
      if (fresh.length > 0) await this.writeFiles(fresh);
      if (earlier.length > 0) await Promise.allSettled(earlier);
      await this.options.append(writes);
    } catch (error) {
      await this.erase(added);
      throw error;
    } finally {
      release();
    }
    await this.erase(dropped);
    return DISK_FINE;
  }

  /** Waits for every write even if one fails, so that none creates a file after the clean-up. */
  private async writeFiles(fresh: readonly (Chunk & { readonly bytes: Uint8Array })[]): Promise<void> {
    const written = fresh.map(async ({ pod, chunk, bytes }) => {
      await this.files.write(pod, chunk, bytes);
      this.writtenFor.set(bytes, pod);
    });
    for (const result of await Promise.allSettled(written))
      if (result.status === 'rejected') throw result.reason;
    await this.files.sync();
  }

  private async erase(chunks: readonly Chunk[]): Promise<void> {
    for (const { pod, chunk } of chunks) await this.files.erase(pod, chunk.hash);
  }
}

/** Returns the damaged chunks for which a staged record has new bytes. */
function repairsIn(record: DiskRecord | null): Set<string> {
  const { chunks = [], damaged = [] } = record?.podStaged ?? {};
  const hashes = new Set(damaged);
  return new Set(chunks.map(({ hash }) => hash).filter((hash) => hashes.has(hash)));
}
