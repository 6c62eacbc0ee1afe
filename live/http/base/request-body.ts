/** Reads a request's body within its route's limit and its caller's share of memory. */
import { finished } from 'node:stream/promises';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import type { Request } from 'express';
import { reserve, SMALL_BYTES } from './memory-shares.ts';

type Decompress = (bytes: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>;

const DECOMPRESSORS = new Map<string, Decompress>([
  ['gzip', promisify(zlib.gunzip)],
  ['deflate', promisify(zlib.inflate)],
  ['br', promisify(zlib.brotliDecompress)],
]);
// Node 20 lacks Zstandard.
if ('zstdDecompress' in zlib) DECOMPRESSORS.set('zstd', promisify(zlib.zstdDecompress));

/** The client sent an unusable body. The message never quotes it. */
export class BodyError extends Error {
  override readonly name = 'BodyError';
  readonly status: 400 | 401 | 413 | 415;

  constructor(status: BodyError['status'], message: string) {
    super(message);
    this.status = status;
  }
}

/** Returns the body after decompression. Rejects with BodyError or ShareUsed. */
export async function readBody(request: Request, limit: number): Promise<Buffer> {
  try {
    const bytes = await readDecompressed(request, limit);
    await reserve(request, bytes.length);
    return bytes;
  } catch (error) {
    request.resume();
    // If the connection closed in mid-upload, the client might not receive the refusal.
    if (!request.res!.shouldKeepAlive) await finished(request).catch(() => undefined);
    throw error;
  }
}

/** Yields the body as it arrives. A compressed body reserves the whole limit, and so does a chunked one that is not small. */
export async function* streamBody(request: Request, limit: number): AsyncGenerator<Buffer> {
  const announced = announcedBytesOf(request);
  if (announced > limit) throw tooLarge(limit);
  await reserve(request, isCompressed(request) ? limit : announced);
  let size = 0;
  try {
    // Keep the connection open, so that a client that is refused in mid-upload receives the reason.
    for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > limit) throw tooLarge(limit);
      if (announced === 0 && size > SMALL_BYTES) await reserve(request, limit);
      yield chunk;
    }
  } catch (error) {
    throw request.errored === null ? error : new BodyError(400, 'the connection closed in mid-body');
  }
}

async function readDecompressed(request: Request, limit: number): Promise<Buffer> {
  if (!isCompressed(request)) return readRaw(request, limit);
  const decompress = DECOMPRESSORS.get(encodingOf(request));
  if (decompress === undefined)
    throw new BodyError(415, `Content-Encoding must be one of ${[...DECOMPRESSORS.keys()].join(', ')}`);
  const compressed = await readRaw(request, limit);
  try {
    return await decompress(compressed, { maxOutputLength: limit });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(limit);
    throw new BodyError(400, 'the body does not match its Content-Encoding');
  }
}

async function readRaw(request: Request, limit: number): Promise<Buffer> {
  const announced = announcedBytesOf(request);
  const chunks: Buffer[] = [];
  let body: Buffer | undefined;
  let size = 0;
  for await (const chunk of streamBody(request, limit)) {
    // Copying each chunk at once halves the memory that the body needs.
    if (announced > 0) size += chunk.copy((body ??= Buffer.allocUnsafe(announced)), size);
    else chunks.push(chunk);
  }
  return body?.subarray(0, size) ?? Buffer.concat(chunks);
}

function announcedBytesOf({ headers }: Request): number {
  return Number(headers['content-length'] ?? 0);
}

function encodingOf({ headers }: Request): string {
  return headers['content-encoding']?.toLowerCase() || 'identity';
}

function isCompressed(request: Request): boolean {
  return encodingOf(request) !== 'identity';
}

function tooLarge(limit: number): BodyError {
  return new BodyError(413, `the body exceeds the limit of ${limit} bytes`);
}
