/** Decompresses and decodes data files piece by piece, so that their size does not matter. It uses no Node API. */
import { SAVE_AS_UTF8, createDecoder } from '../../../formats/text-encoding.ts';
import { decodeCsv } from '../../../formats/csv/csv.ts';
import { DataError } from '../../../formats/csv/data-error.ts';
import { CheckedGunzip } from './gzip.ts';

/** A file's text or bytes, or a function that reads its bytes from the beginning on each call. */
export type DataContent = string | Uint8Array | (() => Iterable<Uint8Array>);

export const CHUNK_BYTES = 1 << 15;
/** Limit for files that have to be in memory at once. */
const MAX_MIB = 64;

/** Returns the whole content, decompressed. Throws DataError. */
export function readWhole(content: DataContent, remedy = 'use a part of it'): string | Uint8Array {
  if (typeof content === 'string') return content;
  const chunks: [Uint8Array, number][] = [];
  let size = 0;
  for (const chunk of readBytes(content)) {
    chunks.push([chunk, size]);
    size += chunk.length;
    if (size > MAX_MIB << 20)
      throw new DataError(0, `this file is too large: the limit is ${MAX_MIB} MiB; ${remedy}`);
  }
  const whole = new Uint8Array(size);
  for (const [chunk, offset] of chunks) whole.set(chunk, offset);
  return whole;
}

/** Yields the text in pieces that can end anywhere. `name` and `onNote` are for `decodeCsv`. Throws DataError. */
export function* readTexts(
  content: DataContent,
  name: string,
  onNote: (note: string) => void,
): Generator<string> {
  let length = 0;
  if (typeof content !== 'string') {
    let decoder: InstanceType<typeof TextDecoder> | undefined;
    const decode = (bytes: Uint8Array, stream: boolean): string | null => {
      try {
        decoder ??= createDecoder(bytes);
        const text = decoder.decode(bytes, { stream });
        return text.includes('\0') ? null : text;
      } catch {
        return null;
      }
    };
    let text: string | null = '';
    for (const chunk of readBytes(content)) {
      text = decode(chunk, true);
      if (text === null) break;
      length += text.length;
      yield text;
    }
    if (text !== null && decode(new Uint8Array(), false) !== null) return;
  }
  // Only the whole file shows whether it is Windows-1252, in which case the text so far was ASCII.
  const whole = decodeCsv(readWhole(content, `${SAVE_AS_UTF8} text, which has no limit`), name, onNote);
  for (; length < whole.length; length += CHUNK_BYTES) yield whole.slice(length, length + CHUNK_BYTES);
}

function* readBytes(content: Exclude<DataContent, string>): Generator<Uint8Array> {
  const inflated: Uint8Array[] = [];
  let gunzip: CheckedGunzip | null | undefined;
  const inflate = (chunk: Uint8Array, isLast: boolean): Uint8Array[] => {
    gunzip!.push(chunk, isLast);
    return inflated.splice(0);
  };
  for (const chunk of typeof content === 'function' ? content() : slices(content)) {
    if (gunzip === undefined)
      gunzip =
        chunk[0] === 0x1f && chunk[1] === 0x8b
          ? new CheckedGunzip((bytes) => inflated.push(...slices(bytes)))
          : null;
    yield* gunzip === null ? [chunk] : inflate(chunk, false);
  }
  if (gunzip) yield* inflate(new Uint8Array(), true);
}

function* slices(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
}
