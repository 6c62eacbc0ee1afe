/** The files in `parts/`. A record has a 12-byte header (a CRC-32 of the rest, then two lengths), a JSON part and a body. */
import { appendFileSync, closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { crc32 } from 'node:zlib';

/** A finished run is no longer readable in `parts/`. */
export class PartLost extends Error {
  override readonly name = 'PartLost';
}

const HEADER_BYTES = 12;

/** Returns the size of the record. */
export function appendRecord(path: string, text: string, body: Buffer): number {
  const json = Buffer.from(text);
  const record = Buffer.concat([Buffer.alloc(HEADER_BYTES), json, body]);
  record.writeUInt32LE(json.length, 4);
  record.writeUInt32LE(body.length, 8);
  record.writeUInt32LE(crc32(record.subarray(4)), 0);
  appendFileSync(path, record);
  return record.length;
}

/** Returns null if the file no longer exists. */
export function withFile<T>(path: string, use: (file: number, path: string) => T): T | null {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  try {
    return use(file, path);
  } finally {
    closeSync(file);
  }
}

/** Returns null if there is no intact record at this offset. */
export function readRecord(
  file: number,
  offset: number,
): { json: Buffer; body: Buffer; size: number } | null {
  const header = Buffer.alloc(HEADER_BYTES);
  readSync(file, header, 0, HEADER_BYTES, offset);
  const bodyAt = HEADER_BYTES + header.readUInt32LE(4);
  const size = bodyAt + header.readUInt32LE(8);
  if (size > Math.min(2 ** 30, fstatSync(file).size - offset)) return null;
  const record = Buffer.allocUnsafe(size);
  if (readSync(file, record, 0, size, offset) < size) return null;
  if (crc32(record.subarray(4)) !== header.readUInt32LE(0)) return null;
  return { json: record.subarray(HEADER_BYTES, bodyAt), body: record.subarray(bodyAt), size };
}
