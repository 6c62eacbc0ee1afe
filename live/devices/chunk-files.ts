/** The files of pods' chunks. Each pod has its own files, so damage to one pod or its deletion never affects another. */
import { createHash } from 'node:crypto';
import { existsSync, linkSync, readFileSync, renameSync } from 'node:fs';
import { open, stat, unlink, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Ref } from '../../core/kernel/shape.ts';
import { replaceFile, syncFolderLater, writeDurably } from '../base/durable-file.ts';
import { touchLocks } from '../base/lock.ts';
import { Serial } from '../base/serial.ts';
import { onDiskThread } from './disk-thread.ts';
import { GroupCommit } from './group-commit.ts';
import { CONTENTS_FOLDER } from './stored-format.ts';

const HASH = /^[0-9a-f]{64}$/;
/** A file is read and hashed in pieces of this size, so that other work can run in between. */
const PIECE_BYTES = 512 * 1024;
/** These errors say nothing about the file. */
const TEMPORARY = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN']);
const RETRY_MS = 1_000;
/** Fewer than the pool that cli/watershed.js asks for, so that a stalled disk leaves threads to resolve host names. */
const MAX_CHANGES = 56;

/** Receives the bytes that start at offset `at`. The buffer is reused once the result has settled. */
export type TakePiece = (piece: Uint8Array, at: number) => Promise<void> | void;

/** Returns the path of a pod's chunk, relative to the node's folder. In stored formats 1 to 4 it was `contents/HASH`. */
export function chunkPathOf(pod: string, hash: string): string {
  return `${CONTENTS_FOLDER}/${pod}-${hash}`;
}

export function isChunkName(pod: string, hash: string): boolean {
  return HASH.test(pod) && HASH.test(hash);
}

export class ChunkFiles {
  private readonly nodeFolder: string;
  private readonly folder: string;
  private readonly syncs = new GroupCommit<void>(() => syncFolderLater(this.folder));
  private readonly lanes = Array.from({ length: MAX_CHANGES }, () => new Serial());
  private changes = 0;

  constructor(nodeFolder: string) {
    this.nodeFolder = nodeFolder;
    this.folder = join(nodeFolder, CONTENTS_FOLDER);
  }

  /** Creates or replaces a chunk's file. It is durable after the next `sync`. Rejects with file system errors. */
  async write(pod: string, { hash }: Ref, bytes: Uint8Array): Promise<void> {
    if (!existsSync(this.folder)) await onDiskThread('makeFolderDurably', this.folder, 0o700);
    return this.inLane(() => replaceFile(this.pathOf(pod, hash), bytes, 0o600));
  }

  sync(): Promise<void> {
    return this.syncs.add();
  }

  async erase(pod: string, hash: string): Promise<void> {
    if (!isChunkName(pod, hash)) return;
    await this.inLane(() => unlink(this.pathOf(pod, hash))).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
  }

  /** Returns false if the file is missing or has another size. It does not read the file. */
  async isPresent(pod: string, { hash, sizeBytes }: Ref): Promise<boolean> {
    if (!isChunkName(pod, hash)) return false;
    return stat(this.pathOf(pod, hash)).then(
      ({ size }) => size === sizeBytes,
      ({ code = '' }: NodeJS.ErrnoException) => TEMPORARY.has(code),
    );
  }

  /**
   * Reads a chunk, and returns false if it is missing, unreadable or has other bytes. `take` gets the last piece only
   * after the hash has matched, so nobody receives all of a damaged chunk. Rejects only if `take` does.
   */
  async read(pod: string, { hash, sizeBytes }: Ref, take: TakePiece): Promise<boolean> {
    const file = isChunkName(pod, hash) ? await attempt(() => open(this.pathOf(pod, hash), 'r')) : null;
    if (file === null) return false;
    try {
      const digest = createHash('sha256');
      const buffer = Buffer.allocUnsafeSlow(Math.min(sizeBytes, PIECE_BYTES));
      for (let at = 0; ; at += PIECE_BYTES) {
        const piece = buffer.subarray(0, sizeBytes - at);
        if ((await attempt(() => fill(file, piece, at))) !== true) return false;
        digest.update(piece);
        const isLast = at + piece.length === sizeBytes;
        if (isLast && digest.digest('hex') !== hash) return false;
        await take(piece, at);
        if (isLast) return true;
      }
    } finally {
      await file.close().catch(() => undefined);
    }
  }

  /**
   * Gives pods their own files in place of a file of an earlier format, which they shared. `isStillUsed` is true if a
   * model or an agent refers to it too. Each step is atomic, so the next start continues after an interruption.
   */
  adoptShared(hash: string, pods: readonly string[], isStillUsed: boolean): void {
    const shared = join(this.folder, hash);
    for (const [i, pod] of pods.entries()) {
      const own = this.pathOf(pod, hash);
      if (i === pods.length - 1 && !isStillUsed) return renameSync(shared, own);
      touchLocks();
      try {
        writeDurably(own, readFileSync(shared), 0o600);
      } catch {
        // The disk is full or the file is unreadable. The node must start anyway, and a repair replaces the link.
        linkSync(shared, own);
      }
    }
  }

  private inLane(change: () => Promise<void>): Promise<void> {
    return this.lanes[this.changes++ % MAX_CHANGES].run(change);
  }

  private pathOf(pod: string, hash: string): string {
    return join(this.nodeFolder, chunkPathOf(pod, hash));
  }
}

/** Returns null after an error, unless the error only says that the system is short of resources. */
async function attempt<T>(act: () => Promise<T>): Promise<T | null> {
  for (;;) {
    try {
      return await act();
    } catch (error) {
      if (!TEMPORARY.has((error as NodeJS.ErrnoException).code ?? '')) return null;
      await sleep(RETRY_MS, undefined, { ref: false });
    }
  }
}

/** Returns false if the file ends too early. */
async function fill(file: FileHandle, piece: Uint8Array, position: number): Promise<boolean> {
  for (let have = 0; have < piece.length;) {
    const { bytesRead } = await file.read(piece, have, piece.length - have, position + have);
    if (bytesRead === 0) return false;
    have += bytesRead;
  }
  return true;
}
