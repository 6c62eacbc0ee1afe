/** The bundle uses these exports in place of the globals with the same names. */
import { Buffer } from 'buffer';

// The package lacks the name base64url, although it decodes that alphabet as base64.
const { from } = Buffer;
const { toString } = Buffer.prototype as Buffer;
Buffer.from = ((value: unknown, encoding: unknown, length: unknown): unknown =>
  Reflect.apply(from, Buffer, [
    value,
    encoding === 'base64url' ? 'base64' : encoding,
    length,
  ])) as typeof from;
Buffer.prototype.toString = function (
  this: Buffer,
  encoding?: BufferEncoding,
  start?: number,
  end?: number,
): string {
  if (encoding !== 'base64url') return toString.call(this, encoding, start, end);
  return toString
    .call(this, 'base64', start, end)
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
};

// Unlike Node's, the package's `equals` refuses a plain Uint8Array.
Buffer.prototype.equals = function (this: Buffer, other: Uint8Array): boolean {
  return Buffer.compare(this, other) === 0;
};

// Safari cannot iterate over a response's body.
ReadableStream.prototype[Symbol.asyncIterator] ??= async function* (this: ReadableStream) {
  const reader = this.getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
} as never;

export { Buffer };

/** Pods and bills must not stay in the browser's cache after the member signs out. */
export function fetch(url: URL, init: RequestInit): Promise<Response> {
  return window.fetch(url, { ...init, cache: 'no-store' });
}

export function isUtf8(bytes: Uint8Array): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return true;
  } catch {
    return false;
  }
}
