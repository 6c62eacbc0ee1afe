import { mixWord } from './rng.ts';

/** Marks the first word of a two-word integer. */
const LARGE = 0x5bd1e995;

/** A non-cryptographic 64-bit hash of integers and strings, in two 32-bit lanes. It must never be used for security. */
export class Digest {
  high = 0x6a09e667;
  low = 0x3c6ef372;

  word(word: number): this {
    return this.pair(word, word);
  }

  /** Mixes in two words at the cost of one, using one lane for each. */
  pair(first: number, second: number): this {
    this.low = mixWord(this.low, first);
    this.high = mixWord(Math.imul(this.high, 31) ^ this.low, second);
    return this;
  }

  /** Mixes in any safe integer, including a negative one. */
  integer(integer: number): this {
    const lower = integer | 0;
    // Fast path for 32-bit values.
    if (lower === integer) return this.word(lower);
    return this.pair(lower ^ LARGE, Math.floor(integer / 4294967296) | 0);
  }

  text(text: string): this {
    // Each lane runs FNV-1a (Fowler, Noll and Vo) in a local variable. The final `word` call mixes the lanes.
    let { high, low } = this;
    for (let i = 0; i < text.length; i++) {
      const letter = text.charCodeAt(i);
      low = Math.imul(low ^ letter, 0x01000193);
      high = Math.imul(high ^ letter, 0x85ebca6b);
    }
    this.high = high;
    this.low = low;
    return this.word(text.length);
  }

  bytes(bytes: Uint8Array): this {
    let { high, low } = this;
    for (let i = 0; i < bytes.length; i++) {
      low = mixWord(low, bytes[i]);
      high = mixWord(Math.imul(high, 31) ^ low, bytes[i]);
    }
    this.high = high;
    this.low = low;
    return this.word(bytes.length);
  }

  /** Adds another digest as a 64-bit number, which gives an order-independent sum. */
  add(high: number, low: number): this {
    const lowSum = (this.low >>> 0) + (low >>> 0);
    this.low = lowSum | 0;
    this.high = (this.high + high + (lowSum > 0xffffffff ? 1 : 0)) | 0;
    return this;
  }

  subtract(high: number, low: number): this {
    const difference = (this.low >>> 0) - (low >>> 0);
    this.low = difference | 0;
    this.high = (this.high - high - (difference < 0 ? 1 : 0)) | 0;
    return this;
  }

  clear(): this {
    this.high = 0x6a09e667;
    this.low = 0x3c6ef372;
    return this;
  }

  hex(): string {
    return hexWords(this.high, this.low);
  }
}

export function hexWord(word: number): string {
  return hexWords(word, 0).slice(0, 8);
}

/** Formats two words as 16 hexadecimal digits in one call, because a concatenated string takes three times the memory. */
export function hexWords(high: number, low: number): string {
  return String.fromCharCode(
    digitAt(high, 28),
    digitAt(high, 24),
    digitAt(high, 20),
    digitAt(high, 16),
    digitAt(high, 12),
    digitAt(high, 8),
    digitAt(high, 4),
    digitAt(high, 0),
    digitAt(low, 28),
    digitAt(low, 24),
    digitAt(low, 20),
    digitAt(low, 16),
    digitAt(low, 12),
    digitAt(low, 8),
    digitAt(low, 4),
    digitAt(low, 0),
  );
}

function digitAt(word: number, shift: number): number {
  const digit = (word >>> shift) & 15;
  // Adds 39 for the letters a to f without a branch, which would be mispredicted for every third digit.
  return 0x30 + digit + (((9 - digit) >> 31) & 39);
}
