/** A node's random generator, sfc32 (Chris Doty-Humphrey, PractRand). It is part of the node's state, and seeded at each boot. */
export interface RandomState {
  a: number;
  b: number;
  c: number;
  d: number;
}

export function createRandom(words: readonly number[]): RandomState {
  const random = { a: words[0] | 0, b: words[1] | 0, c: words[2] | 0, d: words[3] | 1 };
  for (let i = 0; i < 12; i++) drawWord(random);
  return random;
}

/** The next 32-bit word, 0 … 2^32 − 1. */
export function drawWord(random: RandomState): number {
  const sum = (((random.a + random.b) | 0) + random.d) | 0;
  random.d = (random.d + 1) | 0;
  random.a = random.b ^ (random.b >>> 9);
  random.b = (random.c + (random.c << 3)) | 0;
  random.c = (((random.c << 21) | (random.c >>> 11)) + sum) | 0;
  return sum >>> 0;
}

/** Returns an integer in [0, bound), for bound ≤ 2^20. The bias is less than bound / 2^32. */
export function drawBelow(random: RandomState, bound: number): number {
  return Math.floor((drawWord(random) * bound) / 4294967296);
}

/** Returns up to `most` consecutive items from a random start, wrapping around. */
export function sampleSlice<T>(random: RandomState, items: readonly T[], most: number): readonly T[] {
  if (items.length <= most) return items;
  const start = drawBelow(random, items.length);
  return Array.from({ length: most }, (_, i) => items[(start + i) % items.length]);
}

/** Mixes `word` into `state` with one round of MurmurHash3's 32-bit finaliser (Austin Appleby). */
export function mixWord(state: number, word: number): number {
  let h = state ^ (Math.imul(word, 0xcc9e2d51) + 0x9e3779b9);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) | 0;
}

export function mixInteger(state: number, integer: number): number {
  return mixWord(mixWord(state, integer | 0), Math.floor(integer / 4294967296) | 0);
}
