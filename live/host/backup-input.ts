/** Reads the bytes of an archive or a key file. */
import { createReadStream, statSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { Readable } from 'node:stream';

const SECTOR_BYTES = 4_096;
const READ_BYTES = 64 * SECTOR_BYTES;

/** Streams a file. A sector that the disk cannot read becomes zeros, so that it can be repaired like other damage. */
export function streamFile(path: string): Readable {
  return statSync(path).isFile() ? Readable.from(readFile(path)) : createReadStream(path);
}

async function* readFile(path: string): AsyncGenerator<Buffer> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    for (let at = 0; at < size; at += READ_BYTES) {
      const bytes = Buffer.alloc(Math.min(READ_BYTES, size - at));
      if (!(await tryToFill(bytes, file, at)))
        for (let from = 0; from < bytes.length; from += SECTOR_BYTES)
          await tryToFill(bytes.subarray(from, from + SECTOR_BYTES), file, at + from);
      yield bytes;
    }
  } finally {
    await file.close();
  }
}

async function tryToFill(bytes: Buffer, file: FileHandle, position: number): Promise<boolean> {
  try {
    for (let at = 0; at < bytes.length;) {
      const { bytesRead } = await file.read(bytes, at, bytes.length - at, position + at);
      if (bytesRead === 0) break;
      at += bytesRead;
    }
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EIO') return false;
    throw error;
  }
}

/** A stream with look-ahead. Its methods return fewer bytes than requested only at the end of the stream. */
export class ByteReader {
  private readonly chunks: AsyncIterator<Buffer>;
  private rest: Buffer = Buffer.alloc(0);

  constructor(input: AsyncIterable<Buffer>) {
    this.chunks = input[Symbol.asyncIterator]();
  }

  async peek(count: number): Promise<Buffer> {
    const parts = [this.rest];
    for (let size = this.rest.length; size < count; size += parts.at(-1)!.length) {
      const next = await this.chunks.next();
      if (next.done === true) break;
      parts.push(next.value);
    }
    if (parts.length > 1) this.rest = Buffer.concat(parts);
    return this.rest.subarray(0, count);
  }

  async read(count: number): Promise<Buffer> {
    const bytes = await this.peek(count);
    this.rest = this.rest.subarray(count);
    return bytes;
  }
}
