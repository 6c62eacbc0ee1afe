/** Decodes the bytes of all text files. It rejects doubtful input, because a wrong guess would silently corrupt text. */
// Node's own decoder reads Windows-1252 as Latin-1 in some of the supported versions.
import { getBOMEncoding, legacyHookDecode, TextDecoder } from '@exodus/bytes/encoding-lite.js';

/** The reason why bytes cannot be decoded. `line` counts from 1, and is 0 if the reason applies to the whole file. */
export interface EncodingError {
  readonly error: string;
  readonly line: number;
}

export const SAVE_AS_UTF8 = 'save it as UTF-8';

/** Returns a decoder for a file that starts with these bytes. It throws on invalid bytes. A byte-order mark overrides `encoding`. */
export function createDecoder(start: Uint8Array, encoding = 'utf-8'): InstanceType<typeof TextDecoder> {
  return new TextDecoder(getBOMEncoding(start) ?? encoding, { fatal: true });
}

export function decodeText(bytes: Uint8Array, encoding = 'utf-8'): { readonly text: string } | EncodingError {
  try {
    const text = createDecoder(bytes, encoding).decode(bytes);
    // No text format contains NUL.
    return text.includes('\0') ? NOT_TEXT : { text };
  } catch {
    if (bytes.includes(0)) return NOT_TEXT;
    const line = decodeLoosely(bytes)
      .split('\uFFFD', 1)[0]
      .split(/\r\n?|\n/).length;
    return { error: `this is not UTF-8: see line ${line}`, line };
  }
}

const NOT_TEXT = { error: 'this is a binary file, or text in an unsupported encoding', line: 0 };

/** Replaces invalid bytes with U+FFFD. */
export function decodeLoosely(bytes: Uint8Array): string {
  return legacyHookDecode(bytes, 'utf-8');
}
