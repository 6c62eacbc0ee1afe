/**
 * Stores pods' data keys, one immutable file each, in a separate folder that backup archives exclude. A key is destroyed by
 * overwriting its file with random bytes, syncing and deleting it. Copy-on-write file systems, data journals, snapshots
 * and flash wear levelling can keep older copies, so use full-disk encryption on those.
 */
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { makeFolderDurably, syncFolder, writeDurably } from '../base/durable-file.ts';
import { KEY_BYTES, idOfKey } from './encryption.ts';

/** A subfolder of the node's folder that holds only pod keys. */
export const KEYS_FOLDER = 'keys';
const FILE = /^([0-9a-f]{64})-([0-9a-f]{1,14})$/;
const POD = /^[0-9a-f]{64}$/;

export interface HeldKey {
  readonly pod: string;
  readonly keyId: number;
  readonly key: Buffer;
}

export class KeyFiles {
  readonly held = new Map<number, HeldKey>();
  private readonly folder: string;

  /** Loads the keys, and erases files that a crash left half written or half destroyed. */
  constructor(folder: string) {
    this.folder = folder;
    makeFolderDurably(folder, 0o700);
    for (const file of readdirSync(folder)) {
      const found = readKey(folder, file);
      if (found !== null) this.held.set(found.keyId, found);
      // A damaged key is not used, but it stays until its pod is deleted: it may be the last copy, with one bit flipped.
      else if (!FILE.test(file)) this.erase(file);
    }
  }

  /** Stores a key durably and returns its id. If it throws a file system error, nothing has changed. */
  add(pod: string, key: Uint8Array): number {
    if (!POD.test(pod)) throw new Error(`a pod id must be a SHA-256 hash, found ${pod}`);
    const keyId = idOfKey(key);
    if (this.held.has(keyId)) return keyId;
    writeDurably(join(this.folder, keyFileName(pod, keyId)), key, 0o600);
    this.held.set(keyId, { pod, keyId, key: Buffer.from(key) });
    return keyId;
  }

  /** Reads a key's file, and rewrites it from memory if it is damaged. Returns false if the key is not held. */
  verify(keyId: number): boolean {
    const held = this.held.get(keyId);
    if (held === undefined) return false;
    const file = keyFileName(held.pod, keyId);
    if (readKey(this.folder, file) !== null) return true;
    // If the write throws, the key counts as lost, so that a key from another host is written again.
    this.held.delete(keyId);
    if (existsSync(join(this.folder, file))) this.erase(file);
    makeFolderDurably(this.folder, 0o700);
    this.add(held.pod, held.key);
    return true;
  }

  /** Erases all keys of a pod from disk and memory. */
  destroy(pod: string): void {
    for (const file of readdirSync(this.folder)) if (file.startsWith(`${pod}-`)) this.erase(file);
    for (const [keyId, { pod: of, key }] of this.held) {
      if (of !== pod) continue;
      key.fill(0);
      this.held.delete(keyId);
    }
  }

  private erase(file: string): void {
    // Renamed first, so that a start after a crash can distinguish this file from a damaged key.
    const path = join(this.folder, `${file}.erasing`);
    renameSync(join(this.folder, file), path);
    const { size } = statSync(path);
    const opened = openSync(path, 'r+');
    try {
      const noise = randomBytes(size);
      for (let written = 0; written < size;)
        written += writeSync(opened, noise, written, size - written, written);
      fsyncSync(opened);
    } finally {
      closeSync(opened);
    }
    unlinkSync(path);
    syncFolder(this.folder);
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
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

export function keyFileName(pod: string, keyId: number): string {
  return `${pod}-${keyId.toString(16)}`;
}
