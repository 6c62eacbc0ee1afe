/**
 * Stores pods' data keys, one file each, in a separate folder that backup archives exclude. A key is destroyed by
 * overwriting its file with random bytes, syncing and deleting it. Copy-on-write file systems, data journals, snapshots
 * and flash wear levelling can keep older copies, so use full-disk encryption on those.
 */
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { makeFolderDurably, syncFolder, writeDurably, writeWhole } from '../base/durable-file.ts';
import { onDiskThread } from './disk-thread.ts';
import { KEY_BYTES, idOfKey } from './encryption.ts';
import { MOUNT_ENTRY } from './stored-format.ts';

/** A subfolder of the node's folder that holds only pod keys. */
export const KEYS_FOLDER = 'keys';
const FILE = /^([0-9a-f]{64})-([0-9a-f]{1,14})$/;
const POD = /^[0-9a-f]{64}$/;

export interface HeldKey {
  readonly pod: string;
  readonly keyId: number;
  readonly key: Buffer;
}

/** Its changes run on the disk thread. The caller must not let two changes of one pod overlap. */
export class KeyFiles {
  readonly held = new Map<number, HeldKey>();
  private readonly folder: string;
  /** The ids of each pod's key files, including damaged ones. */
  private readonly idsByPod = new Map<string, number[]>();
  /** The ids of the held keys in ascending order, or null after a change. */
  private sorted: number[] | null = null;

  /** Loads the keys, and erases files that a crash left half written or half destroyed. */
  constructor(folder: string) {
    this.folder = folder;
    makeFolderDurably(folder, 0o700);
    for (const file of readdirSync(folder)) {
      if (file === MOUNT_ENTRY) continue;
      const found = readKey(folder, file);
      if (found !== null) this.held.set(found.keyId, found);
      // A damaged key is not used, but it stays until its pod is deleted: it may be the last copy, with one bit flipped.
      const [, pod, name] = FILE.exec(file) ?? [];
      if (pod === undefined) eraseKeyFiles(folder, [file]);
      else this.noteFile(pod, parseInt(name!, 16));
    }
  }

  /** Stores a key durably and returns its id. If it rejects with a file system error, nothing has changed. */
  async add(pod: string, key: Uint8Array): Promise<number> {
    if (!POD.test(pod)) throw new Error(`a pod id must be a SHA-256 hash, found ${pod}`);
    const keyId = idOfKey(key);
    if (await this.verify(keyId)) return keyId;
    await this.store(keyFileName(pod, keyId), key);
    this.noteFile(pod, keyId);
    this.held.set(keyId, { pod, keyId, key: Buffer.from(key) });
    return keyId;
  }

  /** Reads a key's file, and rewrites it from memory if it is damaged. Returns false if the key is not held. */
  async verify(keyId: number): Promise<boolean> {
    const held = this.held.get(keyId);
    if (held !== undefined) await this.store(keyFileName(held.pod, keyId), held.key);
    return held !== undefined;
  }

  /** Returns up to `most` ids of held keys above `after`, in ascending order. */
  list(after: number, most: number): number[] {
    const sorted = (this.sorted ??= [...this.held.keys()].sort((left, right) => left - right));
    let from = 0;
    let to = sorted.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (sorted[middle]! > after) to = middle;
      else from = middle + 1;
    }
    return sorted.slice(from, from + most);
  }

  /** Erases all keys of a pod from disk and memory. */
  async destroy(pod: string): Promise<void> {
    const keyIds = this.idsByPod.get(pod);
    if (keyIds === undefined) return;
    for (const keyId of keyIds) {
      if (this.held.get(keyId)?.pod !== pod) continue;
      this.held.get(keyId)!.key.fill(0);
      this.held.delete(keyId);
    }
    this.idsByPod.delete(pod);
    this.sorted = null;
    const files = keyIds.map((keyId) => keyFileName(pod, keyId));
    await onDiskThread('eraseKeyFiles', this.folder, files);
  }

  private noteFile(pod: string, keyId: number): void {
    this.idsByPod.set(pod, [...new Set(this.idsByPod.get(pod)).add(keyId)]);
    this.sorted = null;
  }

  /** The threads share the key's bytes, because a message would leave copies that cannot be zeroed. */
  private async store(file: string, key: Uint8Array): Promise<void> {
    const shared = new Uint8Array(new SharedArrayBuffer(key.length));
    shared.set(key);
    await onDiskThread('storeKeyFile', this.folder, file, shared).finally(() => shared.fill(0));
  }
}

/** Writes a key's file unless it is intact. A damaged one is overwritten in place, which needs no free space and leaves no nearly intact key behind. */
export function storeKeyFile(folder: string, file: string, key: Uint8Array): void {
  const intact = readKey(folder, file);
  if (intact !== null) return void intact.key.fill(0);
  const path = join(folder, file);
  if (existsSync(path)) return overwrite(path, key);
  makeFolderDurably(folder, 0o700);
  writeDurably(path, key, 0o600);
}

export function eraseKeyFiles(folder: string, files: readonly string[]): void {
  for (const file of files.filter((name) => existsSync(join(folder, name)))) {
    // Renamed first, so that a start after a crash can distinguish this file from a damaged key.
    const path = join(folder, `${file}.erasing`);
    renameSync(join(folder, file), path);
    overwrite(path, randomBytes(statSync(path).size));
    unlinkSync(path);
    syncFolder(folder);
  }
}

function overwrite(path: string, bytes: Uint8Array): void {
  const opened = openSync(path, 'r+');
  try {
    writeWhole(opened, bytes, 0);
    ftruncateSync(opened, bytes.length);
    fsyncSync(opened);
  } finally {
    closeSync(opened);
  }
}

/** Returns the intact keys in a node's folder. It changes nothing, so the node may be running. */
export function readKeys(nodeFolder: string): HeldKey[] {
  const folder = join(nodeFolder, KEYS_FOLDER);
  return existsSync(folder) ? readdirSync(folder).flatMap((file) => readKey(folder, file) ?? []) : [];
}

/** Returns null if the file is no key, is damaged or has just been destroyed. */
function readKey(folder: string, file: string): HeldKey | null {
  const [, pod, name] = FILE.exec(file) ?? [];
  if (pod === undefined || name === undefined) return null;
  try {
    const key = readFileSync(join(folder, file));
    const keyId = parseInt(name, 16);
    return key.length === KEY_BYTES && idOfKey(key) === keyId ? { pod, keyId, key } : null;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EIO') return null;
    throw error;
  }
}

export function keyFileName(pod: string, keyId: number): string {
  return `${pod}-${keyId.toString(16)}`;
}
