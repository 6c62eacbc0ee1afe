import { createCipheriv, createHmac, randomBytes } from 'node:crypto';
import type { Ref } from '../../core/kernel/shape.ts';
import { MAX_CHUNKS, MAX_POD_CHUNKS } from '../../core/schema/pod-version.ts';
import type { ContentFiles } from './content-files.ts';
import { hashBytes } from '../base/identity.ts';
import { PodBuffer } from './pod-buffer.ts';
import type { PodStore } from './pod-store.ts';
import { payloadType } from './payloads.ts';
import { ENCRYPTION_OVERHEAD } from './encryption.ts';

/** Memory limit for the blobs of inference, agents and models. */
const MAX_TOTAL_BYTES = 64 * 1024 * 1024;
export const MAX_CONTENT_BYTES = 4 * 1024 * 1024;
export const MAX_CHUNK_BYTES = MAX_CONTENT_BYTES + ENCRYPTION_OVERHEAD;
/** A prompt may be larger than other blobs, because it can hold photos. */
export const MAX_PROMPT_BYTES = 17 * 1024 * 1024;
/** The stored size of the largest version: 1 GiB, encrypted in whole chunks and an empty last one. */
export const MAX_VERSION_BYTES = MAX_CHUNKS * MAX_CHUNK_BYTES + ENCRYPTION_OVERHEAD;
/** The upper limit of `maxPod`. The core accepts no write that gives a pod more chunks than fit in this size. */
export const MAX_POD_BYTES = (MAX_POD_CHUNKS / 2) * MAX_CONTENT_BYTES;
/** How long an unused blob stays in memory: longer than a request plus its duplicate detection window (R5.3-3). */
const HOLD_MS = 200_000;
/** When memory is full, an agent's prompts may be evicted once it must have started, and outputs after their delivery. */
const PROMPT_NEEDED_MS = 60_000;
const OUTPUT_NEEDED_MS = 5_000;
const PRIVATE_PREFIX = 'private-';
const FINGERPRINT_NONCE = Buffer.alloc(12);

interface Held {
  readonly bytes: Uint8Array;
  usedMs: number;
  /** A pinned blob is never evicted and does not expire. */
  isPinned?: boolean;
  /** True once a node has downloaded the whole answer, which may then be evicted at once. */
  isDelivered?: boolean;
  /** The blob does not expire before this time. */
  untilMs?: number;
}

/** A node's blobs by hash. Prompts and answers are in memory here, pod data is in `pods`, and the rest is on disk. */
export class Contents {
  readonly pods: PodBuffer;
  /** Least recently used first. */
  private readonly held = new Map<string, Held>();
  private readonly maxTotalBytes: number;
  private readonly fingerprintKey = randomBytes(32);
  private readonly nameKey = randomBytes(32);
  totalBytes = 0;
  /** The on-disk store, or null if there is none. */
  files: ContentFiles | null = null;
  /** The pods on disk, or null. `get` never reads them. */
  podStore: PodStore | null = null;
  /** Called before blobs are evicted, so that pinned ones can be released. */
  onFull = (): void => undefined;

  constructor(maxTotalBytes = MAX_TOTAL_BYTES, pods = new PodBuffer()) {
    this.pods = pods;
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

  /** Like `put`, but exceeds the memory limit if it must, because the model's work would otherwise be lost. */
  putResult(bytes: Uint8Array): Ref {
    const content = { hash: hashBytes(bytes), sizeBytes: bytes.length, keyId: 0 };
    if (!this.keep(content, bytes)) this.add(content.hash, bytes);
    return content;
  }

  /** Like `put`, for a user's write to a pod. Deliver the request at once, because the blob has no owner until then. */
  putPod(bytes: Uint8Array): Ref | null {
    return this.offerPod({ hash: hashBytes(bytes), sizeBytes: bytes.length, keyId: 0 }, bytes);
  }

  /** Like `putPod`, with a reference from `privateRefOf`. */
  putPrivate(bytes: Uint8Array): Ref | null {
    return this.offerPod(this.privateRefOf(bytes), bytes);
  }

  /**
   * Returns a reference for this boot only, so that the journal reveals nothing of a pod's plaintext. GMAC is many times faster
   * than SHA-256. Its nonce may repeat because the HMAC hides every tag, so two blobs collide with a probability below 2^−109.
   */
  privateRefOf(bytes: Uint8Array): Ref {
    const gmac = createCipheriv('aes-256-gcm', this.fingerprintKey, FINGERPRINT_NONCE).setAAD(bytes);
    gmac.final();
    const name = createHmac('sha256', this.nameKey).update(gmac.getAuthTag()).digest('hex');
    return { hash: PRIVATE_PREFIX + name, sizeBytes: bytes.length, keyId: 0 };
  }

  /** Turns the private reference of a blob in memory into one with its SHA-256. Any other reference is returned as it is. */
  reveal(content: Ref): Ref {
    const bytes = content.hash.startsWith(PRIVATE_PREFIX) ? this.pods.get(content) : undefined;
    return bytes === undefined ? content : { ...content, hash: hashBytes(bytes) };
  }

  get(content: Ref): Uint8Array | undefined {
    return this.getFromMemory(content) ?? this.files?.read(content);
  }

  getFromMemory(content: Ref): Uint8Array | undefined {
    const found = this.held.get(content.hash);
    if (found === undefined) return this.pods.get(content);
    if (found.bytes.length !== content.sizeBytes) return undefined;
    this.touch(content.hash, found);
    return found.bytes;
  }

  /** Returns true if a blob other than pod data is in memory or on disk, without reading it. */
  has(content: Ref): boolean {
    const found = this.held.get(content.hash);
    return found === undefined
      ? this.files?.lies(content) === true
      : found.bytes.length === content.sizeBytes;
  }

  /** Stores a blob on disk for a record that will refer to it. Returns false if there is no room. */
  async keepApart(content: Ref, bytes: Uint8Array, publisher?: string): Promise<boolean> {
    return bytes.length <= MAX_CONTENT_BYTES && (await this.files?.adopt(content, bytes, publisher)) === true;
  }

  /** Stores bytes that the caller has verified. Returns false if they are too large or memory is full. */
  keep(content: Ref, bytes: Uint8Array): boolean {
    this.expire();
    const known = this.held.get(content.hash);
    if (known !== undefined) {
      this.touch(content.hash, known);
      return true;
    }
    if (bytes.length > (payloadType(bytes) === 'task' ? MAX_PROMPT_BYTES : MAX_CHUNK_BYTES)) return false;
    // Photos must leave room for answers and for other users' text.
    if (!this.makeRoom(bytes.length + (bytes.length > MAX_CHUNK_BYTES ? MAX_CHUNK_BYTES : 0))) return false;
    this.add(content.hash, bytes);
    return true;
  }

  /** Keeps a prompt until `release`. */
  pin(hash: string): void {
    const found = this.held.get(hash);
    if (found !== undefined) found.isPinned = true;
  }

  /** Drops a pinned prompt. One in plain text is left to expire, because an agent may need the same bytes. */
  release(hash: string): void {
    const found = this.held.get(hash);
    if (found === undefined) return;
    found.isPinned = false;
    if (payloadType(found.bytes) === 'task') this.forget(hash);
  }

  /** Notes that a node has downloaded a blob. A prompt is still needed, because a retry may go to another node. */
  noteDelivered(hash: string): void {
    const found = this.held.get(hash);
    if (found !== undefined && payloadType(found.bytes) === 'answer') found.isDelivered = true;
  }

  /** Returns true if a blob is in memory and may not be evicted yet. */
  isNeeded(hash: string): boolean {
    const found = this.held.get(hash);
    if (found === undefined) return false;
    if (found.isPinned === true) return true;
    const type = payloadType(found.bytes);
    const neededMs = type === null ? HOLD_MS : type === 'task' ? PROMPT_NEEDED_MS : OUTPUT_NEEDED_MS;
    const isRecent = performance.now() - found.usedMs <= neededMs;
    return isRecent && found.isDelivered !== true && this.files?.has(hash) !== true;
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

  private add(hash: string, bytes: Uint8Array): void {
    this.held.set(hash, { bytes, usedMs: performance.now() });
    this.totalBytes += bytes.length;
  }

  private offerPod(content: Ref, bytes: Uint8Array): Ref | null {
    return bytes.length <= MAX_CONTENT_BYTES && this.pods.offer('relayed', content, bytes) ? content : null;
  }

  /** Evicts blobs that are also on disk or no longer needed, in LRU order. Returns false if there is still no room. */
  private makeRoom(size: number): boolean {
    if (this.totalBytes + size > this.maxTotalBytes) this.onFull();
    for (const hash of this.held.keys()) {
      if (this.totalBytes + size <= this.maxTotalBytes) break;
      if (!this.isNeeded(hash)) this.forget(hash);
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
