import seedrandom from 'seedrandom';
import { mixInteger, mixWord } from '../../core/kernel/rng.ts';

/** One root seed per purpose, so that the random streams are independent. */
export interface RootSeeds {
  readonly network: number;
  readonly users: number;
  readonly nodes: number;
  readonly keys: number;
  readonly nemesis: number;
}

/** Caches the last seed's roots, because fault generation requests them repeatedly. */
let last: { readonly seed: number; readonly roots: RootSeeds } | null = null;

/** Derives a run's root seeds. All other randomness comes from integer hashing of these. */
export function createRoots(seed: number): RootSeeds {
  if (last?.seed !== seed) last = { seed, roots: drawRoots(seed) };
  return last.roots;
}

function drawRoots(seed: number): RootSeeds {
  const word = (purpose: string): number => seedrandom(`watershed/${seed}/${purpose}`).int32();
  return {
    network: word('network'),
    users: word('users'),
    nodes: word('nodes'),
    keys: word('keys'),
    nemesis: word('nemesis'),
  };
}

/** Hashes a name to a key for sampling. The key does not change when other names are added. */
export function keyOfName(name: string): number {
  let key = name.length;
  for (let i = 0; i < name.length; i++) key = mixWord(key, name.charCodeAt(i));
  return key;
}

/** Returns an unsigned 32-bit random word that depends only on the arguments. */
export function drawKeyed(root: number, first: number, second: number, third = 0): number {
  return mixInteger(mixInteger(mixInteger(root, first), second), third) >>> 0;
}

/** Returns a sequential generator of integers from 0 to `most`, inclusive. */
export function createIntegerSampler(root: number, purpose: number): (most: number) => number {
  let words = 0;
  return (most) => Math.floor((drawKeyed(root, purpose, words++) * (most + 1)) / 4294967296);
}

/** Interpolates a table of evenly spaced quantiles at `word / 2^32`, rounding down. */
export function valueAtQuantile(table: readonly number[], word: number): number {
  const place = (word * (table.length - 1)) / 4294967296;
  const below = Math.floor(place);
  const low = table[below];
  return Math.floor(low + (table[below + 1] - low) * (place - below));
}

/** Returns the four words that seed a node's random generator for one boot. */
export function seedWordsOf(root: number, key: number, bootCount: number): number[] {
  return [1, 2, 3, 4].map((part) => drawKeyed(root, key, bootCount, part));
}
