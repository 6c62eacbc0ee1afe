/** The HTTP body format for pods (a parcel): one line of JSON, followed by the concatenated data of the versions. */
import { createHash } from 'node:crypto';
import { chunksOf, isChunked, type Version } from '../../../core/schema/pod-version.ts';
import { hashBytes } from '../../base/identity.ts';
import { parseJson, type JsonError } from '../../base/json-shape.ts';
import { checkStructure } from '../../base/json-structure.ts';

export const PARCEL_TYPE = 'application/vnd.watershed.pod';
/** Default size limit of the JSON line. */
const MAX_HEAD_BYTES = 64 * 1024;
const LINE_BREAK = 0x0a;

export interface Parcel {
  readonly head: unknown;
  readonly content: Uint8Array;
  /** SHA-256 of the whole body, in hexadecimal. */
  readonly hash: string;
}

export class ParcelError extends Error {
  override readonly name = 'ParcelError';
  readonly status: 400 | 413;

  constructor(status: 400 | 413, message: string) {
    super(message);
    this.status = status;
  }
}

export function packParcel(head: unknown, contents: readonly Uint8Array[]): Buffer {
  return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), ...contents]);
}

/** Reads a parcel, or rejects with ParcelError. `onHead` can throw to refuse it before any data is buffered. */
export async function readParcel(
  source: AsyncIterable<Uint8Array>,
  maxContentBytes: number,
  onHead: (head: unknown) => void = () => undefined,
  maxHeadBytes = MAX_HEAD_BYTES,
): Promise<Parcel> {
  const hash = createHash('sha256');
  let head: unknown;
  let line = Buffer.alloc(0);
  let isHeadRead = false;
  const chunks: Uint8Array[] = [];
  let contentBytes = 0;
  for await (const chunk of source) {
    hash.update(chunk);
    let rest = chunk;
    if (!isHeadRead) {
      const at = chunk.indexOf(LINE_BREAK);
      line = Buffer.concat([line, at < 0 ? chunk : chunk.subarray(0, at)]);
      if (line.length > maxHeadBytes)
        throw new ParcelError(400, `the first line has more than ${maxHeadBytes} bytes`);
      if (at < 0) continue;
      head = parseHead(line);
      isHeadRead = true;
      onHead(head);
      rest = chunk.subarray(at + 1);
    }
    contentBytes += rest.length;
    if (contentBytes > maxContentBytes) throw tooLarge(maxContentBytes);
    chunks.push(rest);
  }
  if (!isHeadRead) throw new ParcelError(400, 'a line of JSON is expected, and then the content');
  return { head, content: Buffer.concat(chunks), hash: hash.digest('hex') };
}

/** Returns one hash for a version's stored bytes, which is the same on every host. */
export function storedHashOf(version: Version): string {
  const hashes = chunksOf(version).map(({ hash }) => hash);
  return isChunked(version) ? hashBytes(hashes.join(' ')) : hashes[0]!;
}

function tooLarge(maxContentBytes: number): ParcelError {
  return new ParcelError(413, `the content exceeds the limit of ${maxContentBytes} bytes`);
}

function parseHead(line: Buffer): unknown {
  try {
    checkStructure(line, 'the first line');
    return parseJson(line, 'the first line');
  } catch (error) {
    throw new ParcelError(400, (error as JsonError).message);
  }
}
