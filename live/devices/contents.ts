import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import type { Ref } from '../../core/kernel/shape.ts';
import type { ContentFiles } from './content-files.ts';
import { hashBytes } from '../base/identity.ts';
import { payloadType } from './payloads.ts';
import { ENCRYPTION_OVERHEAD } from './encryption.ts';

/** Memory limit for all blobs of a node. */
const MAX_TOTAL_BYTES = 64 * 1024 * 1024;
export const MAX_CONTENT_BYTES = 4 * 1024 * 1024;
/** Limit for all versions of a pod together, which must fit in one frame. */
export const MAX_POD_BYTES = 16 * 1024 * 1024;
/** How long an unused blob stays in memory: longer than a pod request plus its duplicate detection window (R5.3-3). */
const HOLD_MS = 200_000;
/** When memory is full, an agent's prompts may be evicted once it must have started, and outputs after their delivery. */
const PROMPT_NEEDED_MS = 60_000;
const OUTPUT_NEEDED_MS = 5_000;
const PRIVATE_PREFIX = 'private-';
/** Encrypts hashes with a per-boot key. The cipher is deterministic, because equal blobs need equal references. */
const HASH_CIPHER = 'aes-256-ecb';

interface Held {
  readonly bytes: Uint8Array;
  usedMs: number;
  /** A pinned blob is never evicted and does not expire. */
  isPinned?: boolean;
  /** The blob does not expire before this time. */
  untilMs?: number;
}

/** A node's in-memory store of blobs (prompts, answers and pod data) by hash. It falls back to blobs on disk. */
export class Contents {
  /** Least recently used first. */
  private readonly held = new Map<string, Held>();
  private readonly maxTotalBytes: number;
  private readonly secret = randomBytes(32);
  totalBytes = 0;
  /** The on-disk store, or null if there is none. */
  files: ContentFiles | null = null;
  /** Called before blobs are evicted, so that pinned ones can be released. */
  onFull = (): void => undefined;

  constructor(maxTotalBytes = MAX_TOTAL_BYTES) {
    this.maxTotalBytes = maxTotalBytes;
  }

  get size(): number {
    return this.held.size;
  }

  /** Hashes and stores a blob. Returns null if it is too large or memory is full. */
  put(bytes: Uint8Array): Ref | null {
    const content = { hash: hashBytes(bytes), sizeBytes: bytes.length, keyId: 0 };
    return this.keep(content, bytes) ? content : null;
  }

  /** Like `put`, but encrypts the hash, so the journal reveals nothing of a pod's plaintext. For use on this node only. */
  putPrivate(bytes: Uint8Array): Ref | null {
    const cipher = createCipheriv(HASH_CIPHER, this.secret, null).setAutoPadding(false);
    const hash = PRIVATE_PREFIX + cipher.update(hashBytes(bytes), 'hex', 'hex');
    const content = { hash, sizeBytes: bytes.length, keyId: 0 };
    return this.keep(content, bytes) ? content : null;
  }

  /** Turns a reference from `putPrivate` into one with the plain SHA-256. Any other reference is returned as it is. */
  reveal(content: Ref): Ref {
    if (!content.hash.startsWith(PRIVATE_PREFIX)) return content;
    const decipher = createDecipheriv(HASH_CIPHER, this.secret, null).setAutoPadding(false);
    return { ...content, hash: decipher.update(content.hash.slice(PRIVATE_PREFIX.length), 'hex', 'hex') };
  }

  get(content: Ref): Uint8Array | undefined {
    const found = this.held.get(content.hash);
    if (found === undefined) return this.files?.read(content);
    if (found.bytes.length !== content.sizeBytes) return undefined;
    this.touch(content.hash, found);
    return found.bytes;
  }

  /** Returns true if the blob is in memory or on disk, without reading it. */
  has(content: Ref): boolean {
    const found = this.held.get(content.hash);
    return found === undefined
      ? this.files?.lies(content) === true
      : found.bytes.length === content.sizeBytes;
  }

  /** Stores a blob on disk for a record that will refer to it. Returns false if there is no room. */
  keepApart(content: Ref, bytes: Uint8Array): boolean {
    return bytes.length <= MAX_CONTENT_BYTES && this.files?.adopt(content, bytes) === true;
  }

  /** Stores bytes that the caller has verified. Returns false if they are too large or memory is full. */
  keep(content: Ref, bytes: Uint8Array): boolean {
    this.expire();
    const known = this.held.get(content.hash);
    if (known !== undefined) {
      this.touch(content.hash, known);
      return true;
    }
    if (bytes.length > MAX_CONTENT_BYTES + ENCRYPTION_OVERHEAD || !this.makeRoom(bytes.length)) return false;
    this.held.set(content.hash, { bytes, usedMs: performance.now() });
    this.totalBytes += bytes.length;
    return true;
  }

  /** Keeps a prompt until `release`. */
  pin(hash: string): void {
    const found = this.held.get(hash);
    if (found !== undefined) found.isPinned = true;
  }

  /** Drops a pinned prompt. One in plain text is left to expire, because a pod may have the same bytes. */
  release(hash: string): void {
    const found = this.held.get(hash);
    if (found === undefined) return;
    found.isPinned = false;
    if (payloadType(found.bytes) === 'task') this.forget(hash);
  }

  /** Postpones a blob's expiry. It may still be evicted when memory is full. */
  prolong(hash: string, extraMs: number): void {
    const found = this.held.get(hash);
    if (found !== undefined) found.untilMs = found.usedMs + HOLD_MS + extraMs;
  }

  /** Drops a blob from memory, e.g. after it was deleted or only forwarded. */
  forget(hash: string): void {
    const found = this.held.get(hash);
    if (found === undefined) return;
    this.held.delete(hash);
    this.totalBytes -= found.bytes.length;
  }

  /** Evicts blobs that are also on disk or no longer needed, in LRU order. Returns false if there is still no room. */
  private makeRoom(size: number): boolean {
    if (this.totalBytes + size > this.maxTotalBytes) this.onFull();
    const nowMs = performance.now();
    for (const [hash, { bytes, usedMs, isPinned = false }] of this.held) {
      if (this.totalBytes + size <= this.maxTotalBytes) break;
      if (isPinned) continue;
      const type = payloadType(bytes);
      const neededMs = type === null ? HOLD_MS : type === 'task' ? PROMPT_NEEDED_MS : OUTPUT_NEEDED_MS;
      if (nowMs - usedMs > neededMs || this.files?.has(hash) === true) this.forget(hash);
    }
    return this.totalBytes + size <= this.maxTotalBytes;
  }

  private touch(hash: string, found: Held): void {
    found.usedMs = performance.now();
    this.held.delete(hash);
    this.held.set(hash, found);
  }

  private expire(): void {
    const nowMs = performance.now();
    for (const [hash, found] of this.held) {
      if (found.usedMs >= nowMs - HOLD_MS) return;
      if (found.isPinned === true || nowMs < (found.untilMs ?? 0)) this.touch(hash, found);
      else this.forget(hash);
    }
  }
}

export function isContentOf(content: Ref, bytes: Uint8Array): boolean {
  return bytes.length === content.sizeBytes && hashBytes(bytes) === content.hash;
}
