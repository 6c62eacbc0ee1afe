/** Decodes each token once at load time, so the decode loop needs only a lookup and runs no untrusted regex. */
import type { TokenizerJson } from './control-tokens.ts';

export interface TokenBytes {
  /** Token `id` is the UTF-8 bytes from `offsets[id]` to `offsets[id + 1]`. A special token has none. */
  readonly bytes: Uint8Array;
  readonly offsets: Uint32Array;
  /** True for SentencePiece tokenizers, which drop the space before the first word of a text. */
  readonly stripsLeadingSpace: boolean;
}

type Decode = (tokens: string[]) => string;

const MAX_TOKENS = 2 ** 22;
const MAX_TOKEN_BYTES = 1_024;

export function listTokenBytes(
  tokens: readonly (string | undefined)[],
  addedTokens: TokenizerJson['added_tokens'],
  decoder: 'ByteLevel' | Decode | null,
): TokenBytes {
  if (tokens.length > MAX_TOKENS) throw new Error(`token ids exceed ${MAX_TOKENS}`);
  const decode = decoder === 'ByteLevel' ? null : (decoder ?? ((parts: string[]) => parts.join(' ')));
  const bytesOf = decode === null ? byteLevelReader() : contextReader(decode);
  const added = new Map(addedTokens.map((token) => [token.id, token]));
  const offsets = new Uint32Array(tokens.length + 1);
  const bytes: number[] = [];
  for (let id = 0; id < tokens.length; id++) {
    const addedToken = added.get(id);
    const token = addedToken?.content ?? tokens[id];
    if (token !== undefined && addedToken?.special !== true) {
      const piece = addedToken !== undefined && decode === null ? Buffer.from(token) : bytesOf(token);
      if (piece.length > MAX_TOKEN_BYTES) throw new Error(`token ${id} exceeds ${MAX_TOKEN_BYTES} bytes`);
      bytes.push(...piece);
    }
    offsets[id + 1] = bytes.length;
  }
  return { bytes: Uint8Array.from(bytes), offsets, stripsLeadingSpace: decode?.(['▁a']) === 'a' };
}

/** GPT-2's alphabet: a printable Latin-1 character stands for its own byte, and the other bytes follow from U+0100. */
function byteLevelReader(): (token: string) => Uint8Array | number[] {
  const byteOf = new Map<string, number>();
  for (let byte = 0, next = 256; byte < 256; byte++) {
    const isPrintable = (byte > 32 && byte < 127) || (byte > 160 && byte !== 173);
    byteOf.set(String.fromCharCode(isPrintable ? byte : next++), byte);
  }
  return (token) => {
    const bytes = Array.from(token, (character) => byteOf.get(character) ?? -1);
    return bytes.includes(-1) ? Buffer.from(token) : bytes;
  };
}

/** Other decoders treat the first and last token specially, so we decode each token between two others. */
function contextReader(decode: Decode): (token: string) => Uint8Array | number[] {
  const before = decode(['a']).length;
  const after = decode(['a', 'a']).length - before;
  const hasByteFallback = decode(['<0x41>']) === 'A';
  return (token) => {
    if (hasByteFallback && /^<0x[0-9A-F]{2}>$/.test(token)) return [parseInt(token.slice(3, 5), 16)];
    const text = decode(['a', token, 'a']);
    return Buffer.from(text.slice(before, text.length - after));
  };
}
