/**
 * Encrypts and decrypts the messages of backup-format.ts, and finds the next intact message after a damaged one.
 *
 * A frame is a message's 4-byte length, its ChaCha20-Poly1305 ciphertext and its tag. The nonce is the message's position, so
 * reordered, altered or missing messages fail to decrypt.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { ByteReader } from './backup-input.ts';

export const MAX_MESSAGE_BYTES = 1 << 20;
const CIPHER = 'chacha20-poly1305';
const LENGTH_BYTES = 4;
const TAG_BYTES = 16;
const OVERHEAD_BYTES = LENGTH_BYTES + TAG_BYTES;
const MAX_FRAME_BYTES = MAX_MESSAGE_BYTES + OVERHEAD_BYTES;
/** A message's first byte is its type, which is at most this. */
const MAX_TYPE = 3;
/** The most consecutive messages that a search can skip. */
const MAX_SKIPPED = 1 << 17;
/** With a wrong passphrase nothing decrypts, so a search for the first intact message tries only this many frames. */
const MAX_FIRST_TRIES = 4;

/** Consecutive messages that are damaged or missing. */
export interface Gap {
  /** The number of lost messages if each had the maximum length, and otherwise null. */
  readonly fullMessages: number | null;
  /** The first two lost messages, decrypted but NOT authenticated. Noise may follow the end of a short one. */
  readonly unverified: readonly Buffer[];
}

export function frameOf(key: Buffer, position: number, message: Buffer): Buffer {
  const cipher = createCipheriv(CIPHER, key, nonceOf(position), { authTagLength: TAG_BYTES });
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(message.length);
  return Buffer.concat([length, cipher.update(message), cipher.final(), cipher.getAuthTag()]);
}

export class MessageReader {
  /** The position of the next message. It is 0 until a message has been authenticated. */
  position = 0;
  private readonly input: ByteReader;
  private readonly key: Buffer;

  constructor(input: ByteReader, key: Buffer) {
    this.input = input;
    this.key = key;
  }

  /** Returns the next message, or the reason why there is none. A failure consumes nothing. */
  async read(): Promise<Buffer | 'incomplete' | 'damaged'> {
    const start = await this.input.peek(LENGTH_BYTES);
    if (start.length < LENGTH_BYTES) return 'incomplete';
    const size = start.readUInt32BE() + OVERHEAD_BYTES;
    if (size > MAX_FRAME_BYTES) return 'damaged';
    const frame = await this.input.peek(size);
    if (frame.length < size) return 'incomplete';
    const message = this.open(frame, this.position);
    if (message === null) return 'damaged';
    await this.input.read(size);
    this.position++;
    return message;
  }

  /** Moves to the next intact message after a failed `read`, or to the end. */
  async skipDamage(signal?: AbortSignal): Promise<Gap> {
    const first = this.position;
    const start = await this.input.peek(2 * MAX_FRAME_BYTES);
    const skippedBytes = await this.search(signal);
    const unverified = [0, 1].map((i) => {
      const frame = start.subarray(i * MAX_FRAME_BYTES, Math.min(skippedBytes, (i + 1) * MAX_FRAME_BYTES));
      return this.decipherAt(first + i).update(frame.subarray(LENGTH_BYTES, -TAG_BYTES));
    });
    const lost = this.position - first;
    return { fullMessages: skippedBytes === lost * MAX_FRAME_BYTES ? lost : null, unverified };
  }

  /** Tries every offset that looks like the start of a frame. Returns the number of bytes skipped. */
  private async search(signal: AbortSignal | undefined): Promise<number> {
    let skippedBytes = 0;
    let triesLeft = this.position === 0 ? MAX_FIRST_TRIES : Infinity;
    for (;;) {
      const window = await this.input.peek(2 * MAX_FRAME_BYTES + OVERHEAD_BYTES);
      const count = Math.min(window.length, MAX_FRAME_BYTES);
      if (count === 0) return skippedBytes;
      for (let at = 0; at < count; at++, skippedBytes++) {
        const frame = findFrame(window, at);
        if (frame === null) continue;
        if (triesLeft-- === 0) return skippedBytes;
        const position = await this.findPosition(frame, skippedBytes, signal);
        if (position === null) continue;
        await this.input.read(at);
        this.position = position;
        return skippedBytes;
      }
      await this.input.read(count);
    }
  }

  /** The number of lost messages is unknown, so this tries each nonce that the skipped bytes allow. */
  private async findPosition(
    frame: Buffer,
    skippedBytes: number,
    signal?: AbortSignal,
  ): Promise<number | null> {
    const firstByte = frame.subarray(LENGTH_BYTES, -TAG_BYTES).subarray(0, 1);
    for (let lost = 0; lost <= Math.min(MAX_SKIPPED, skippedBytes / OVERHEAD_BYTES); lost++) {
      if (lost % 1_024 === 0) await setImmediate(null, { signal });
      const position = this.position + lost;
      const type = this.decipherAt(position).update(firstByte)[0] ?? 0;
      if (type <= MAX_TYPE && this.open(frame, position) !== null) return position;
    }
    return null;
  }

  private open(frame: Buffer, position: number): Buffer | null {
    const decipher = this.decipherAt(position).setAuthTag(frame.subarray(-TAG_BYTES));
    const message = decipher.update(frame.subarray(LENGTH_BYTES, -TAG_BYTES));
    try {
      decipher.final();
      return message;
    } catch {
      return null;
    }
  }

  private decipherAt(position: number) {
    return createDecipheriv(CIPHER, this.key, nonceOf(position), { authTagLength: TAG_BYTES });
  }
}

/** Returns the frame at an offset, if it and the next one have valid lengths. An empty message counts only as the next one. */
function findFrame(window: Buffer, at: number): Buffer | null {
  if (at + OVERHEAD_BYTES > window.length) return null;
  const length = window.readUInt32BE(at);
  const end = at + length + OVERHEAD_BYTES;
  if (length === 0 || length > MAX_MESSAGE_BYTES || end > window.length) return null;
  if (end + LENGTH_BYTES <= window.length && window.readUInt32BE(end) > MAX_MESSAGE_BYTES) return null;
  // A zeroed range would pass for the next length, but not for this frame's tag.
  return window.readBigUInt64BE(end - 8) === 0n ? null : window.subarray(at, end);
}

function nonceOf(position: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(position, 6, 6);
  return nonce;
}
