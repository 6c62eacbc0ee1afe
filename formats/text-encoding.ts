/** Decodes the bytes of all text files. It rejects doubtful input, because a wrong guess would silently corrupt text. */

/** The reason why bytes cannot be decoded. `line` counts from 1, and is 0 if the reason applies to the whole file. */
export interface EncodingError {
  readonly error: string;
  readonly line: number;
}

export const SAVE_AS_UTF8 = 'save it as UTF-8';

/** Accepts UTF-8 with or without a byte-order mark, and UTF-16 with one. */
export function decodeText(bytes: Uint8Array): { readonly text: string } | EncodingError {
  const marked = encodingByMark(bytes);
  if (marked === 'utf-32') return { error: 'this is UTF-32', line: 0 };
  try {
    const text = new TextDecoder(marked, { fatal: true }).decode(bytes);
    // RDF, JSON and YAML never contain NUL, so a NUL indicates binary data or UTF-16.
    if (!text.includes('\0')) return { text };
  } catch {
    if (marked !== 'utf-8')
      return { error: `this begins as ${marked.toUpperCase()} and is cut short or damaged`, line: 0 };
    if (!bytes.includes(0)) return errorOfBytes(bytes);
  }
  return {
    error: isTwoByteText(bytes) ? 'this is UTF-16 without a byte-order mark' : 'this is a binary file',
    line: 0,
  };
}

export function encodingByMark(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32' {
  const [first, second, third, fourth] = bytes;
  if (first === 0xff && second === 0xfe) return third === 0 && fourth === 0 ? 'utf-32' : 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  return first === 0 && second === 0 && third === 0xfe && fourth === 0xff ? 'utf-32' : 'utf-8';
}

/** Detects Latin text in UTF-16, in which every second byte is 0. */
function isTwoByteText(bytes: Uint8Array): boolean {
  const sample = bytes.subarray(0, 64);
  const zeros = [0, 1].map((odd) => sample.filter((byte, i) => i % 2 === odd && byte === 0).length);
  return Math.min(...zeros) === 0 && Math.max(...zeros) * 4 > sample.length;
}

/** Windows-1252 characters from 0x80 to 0x9F. Higher bytes equal their Unicode code points. */
const ANSI = '€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ';

/**
 * Decodes text that is not UTF-8 as Windows-1252. Returns null for binary data, for bytes that Windows-1252 leaves
 * undefined, and for text that is partly UTF-8. Other single-byte encodings pass too, so callers must tell the user.
 */
export function decodeWindows1252(bytes: Uint8Array): string | null {
  if (encodingByMark(bytes) !== 'utf-8' || bytes.includes(0)) return null;
  const lenient = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  if (!lenient.includes('\uFFFD') || /[\u0080-\uFFFC]/.test(lenient) || 'text' in decodeText(bytes))
    return null;
  // Some releases of Node decode this encoding as Latin-1, which has control characters from 0x80 to 0x9F.
  const text = new TextDecoder('windows-1252')
    .decode(bytes)
    .replace(/[\u0080-\u009f]/g, (control) => ANSI[control.charCodeAt(0) - 0x80]);
  return /[\u0080-\u009f]/.test(text) ? null : text;
}

/** Reports the first invalid UTF-8 byte, and the character that it represents in Windows-1252. */
function errorOfBytes(bytes: Uint8Array): EncodingError {
  let whole = 0;
  let broken = bytes.length;
  // Binary search between the longest prefix known to be valid and the shortest known to be invalid.
  while (broken - whole > 1) {
    const middle = (whole + broken) >> 1;
    if (isUtf8SoFar(bytes.subarray(0, middle))) whole = middle;
    else broken = middle;
  }
  let at = broken - 1;
  while (at > 0 && bytes[at]! < 0x80) at--;
  let line = 1;
  for (let i = 0; i < at; i++) if (bytes[i] === 0x0a || (bytes[i] === 0x0d && bytes[i + 1] !== 0x0a)) line++;
  const letter = bytes[at]! < 0xa0 ? ANSI[bytes[at]! - 0x80]! : String.fromCharCode(bytes[at]!);
  const byte = bytes[at]!.toString(16).toUpperCase();
  const shown = /\p{C}/u.test(letter) ? '' : `, “${letter}” in Windows-1252`;
  return { error: `this is not UTF-8: line ${line} has the byte ${byte}${shown}`, line };
}

function isUtf8SoFar(bytes: Uint8Array): boolean {
  try {
    // Streaming mode tolerates an incomplete last character.
    new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true });
    return true;
  } catch {
    return false;
  }
}
