/** Reads JSON from bytes, and converts it to and from the core's shapes. */
import { isUtf8 } from 'node:buffer';
import { JsonError } from '../../core/kernel/json-shape.ts';

export * from '../../core/kernel/json-shape.ts';

/** Parses UTF-8 JSON. Throws JsonError, naming the input as `what`, on bad syntax or another encoding. */
export function parseJson(bytes: Uint8Array, what: string, parse = parseText): unknown {
  if (!isUtf8(bytes)) throw new JsonError(`${what} is not in UTF-8`);
  try {
    return parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch {
    throw new JsonError(`${what} is not valid JSON`);
  }
}

function parseText(bytes: Buffer): unknown {
  return JSON.parse(bytes.toString('utf8'));
}
