/** Files and streams as sources of an upload. */
import { randomUUID } from 'node:crypto';
import { constants, open, rm, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CHUNK_BYTES, MAX_CHUNKS } from '../../core/schema/pod-version.ts';
import { sourceOf, type ByteSource } from './byte-source.ts';

export interface FileSource extends ByteSource {
  close(): Promise<void>;
}

/** Opens a file for an upload. A pipe or a device is read at once, as by `spoolStream`. */
export async function openFileSource(path: string, maxBytes?: number): Promise<FileSource> {
  const file = await open(path);
  const stats = await file.stat();
  // Some special files report a size of 0, although they have contents.
  return stats.isFile() && stats.size > 0
    ? sourceOfFile(file, stats.size)
    : spoolStream(file.createReadStream(), maxBytes).catch((error: NodeJS.ErrnoException) => {
        throw Object.assign(error, { path: error.path ?? path });
      });
}

/** Opens a file that a folder listed. It does not follow a link or wait for a pipe that has taken the file's place since. */
export async function openRegularFile(path: string): Promise<FileSource> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  return sourceOfFile(file, (await file.stat()).size);
}

/**
 * Buffers a stream, so that an upload can send parts of it again. More than 4 MiB go to a nameless file in the system's
 * temporary folder. Reading stops once the stream exceeds `maxBytes`, and the source is then larger than that limit.
 */
export async function spoolStream(
  stream: AsyncIterable<Uint8Array>,
  maxBytes = MAX_CHUNKS * CHUNK_BYTES,
): Promise<FileSource> {
  const path = join(tmpdir(), `watershed-${randomUUID()}`);
  const pieces: Uint8Array[] = [];
  let file: FileHandle | null = null;
  let size = 0;
  try {
    for await (const piece of stream) {
      pieces.push(piece);
      if ((size += piece.length) <= CHUNK_BYTES) continue;
      if (file === null) {
        file = await open(path, 'wx+', 0o600);
        await rm(path);
      }
      await file.writeFile(Buffer.concat(pieces.splice(0))).catch((error: Error) => {
        throw Object.assign(error, { path: tmpdir() });
      });
      if (size > maxBytes) break;
    }
  } catch (error) {
    await file?.close();
    throw error;
  }
  if (file !== null) return sourceOfFile(file, size);
  return { ...sourceOf(Buffer.concat(pieces)), close: () => Promise.resolve() };
}

function sourceOfFile(file: FileHandle, size: number): FileSource {
  const read = async (start: number, end: number): Promise<Uint8Array> => {
    const bytes = Buffer.allocUnsafe(end - start);
    let length = 0;
    for (let count = 1; count > 0 && length < bytes.length; length += count)
      count = (await file.read(bytes, length, bytes.length - length, start + length)).bytesRead;
    return bytes.subarray(0, length);
  };
  return { size, read, close: () => file.close() };
}
