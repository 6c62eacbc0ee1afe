import { Digest } from '../../core/kernel/digest.ts';
import { diffValues, foldValue, type Rank } from '../../core/kernel/snapshot.ts';
import type { Shape } from '../../core/kernel/shape.ts';

const CACHE_SLOTS = 1 << 12;

/**
 * Deduplicates equal values to save memory. In a large world, most nodes store and send identical records.
 *
 * The cache is direct-mapped by hash. An eviction only costs memory, so the cache is not world state, and its `#`
 * fields hide it from code that traverses the world.
 */
export class Interner {
  readonly #values = new Array<object | null>(CACHE_SLOTS).fill(null);
  readonly #shapes = new Array<Shape | null>(CACHE_SLOTS).fill(null);
  readonly #digest = new Digest();
  private readonly rank: Rank;

  constructor(rank: Rank) {
    this.rank = rank;
  }

  /** Returns a cached equal value if there is one, and otherwise `value`, which must never be mutated. */
  once<T extends object>(shape: Shape<T>, value: T): T {
    foldValue(shape, value, this.#digest.clear(), this.rank);
    const place = this.#digest.low & (CACHE_SLOTS - 1);
    const known = this.#values[place];
    const isKnown = known !== null && this.#shapes[place] === shape;
    if (isKnown && diffValues(shape, known as T, value, 1).length === 0) return known as T;
    this.#values[place] = value;
    this.#shapes[place] = shape as Shape;
    return value;
  }
}
